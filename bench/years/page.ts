import { documentOf } from '../../sim/report/html/document.ts';
import { count } from '../../sim/report/html/format.ts';
import { countScale, linear } from '../../sim/report/html/scales.ts';
import { element, svg, text, xAxis, yAxis } from '../../sim/report/html/svg.ts';
import type { WindowStats, YearsReport } from './run.ts';

export const FIGURES: Readonly<Record<string, (figures: WindowStats) => number>> = {
  'disk, MB': ({ disk_mb }) => disk_mb,
  'new replica, CPU s': ({ new_replica }) => new_replica.cpu_seconds,
  'verify-books, CPU s': ({ verify_books }) => verify_books.cpu_seconds,
  'restore, CPU s': ({ restore }) => restore.cpu_seconds,
};

const [WIDTH, HEIGHT, LEFT, TOP, BOTTOM] = [265, 220, 44, 30, 180];
const STYLE = 'polyline { fill: none; stroke: var(--line-a); stroke-width: 2 }';

export function yearsPage({ windows, transfers, accounts }: YearsReport): string {
  const numbers = windows.map(({ window }) => window);
  const panels = Object.entries(FIGURES).flatMap(([name, figureOf], i) => {
    const [left, right] = [i * WIDTH + LEFT, (i + 1) * WIDTH - 14];
    const x = { at: linear(1, numbers.at(-1)!, left, right), ticks: numbers };
    const y = countScale(Math.max(...windows.map(figureOf)), BOTTOM, TOP);
    const points = windows.map((one) => `${x.at(one.window)},${y.at(figureOf(one))}`).join(' ');
    return [
      text('panel', left, TOP - 12, name),
      xAxis(x, String, TOP, BOTTOM),
      yAxis(y, count, left, right),
      text('', (left + right) / 2, HEIGHT - 8, 'windows of history', 'middle'),
      element('polyline', { points }),
    ];
  });
  const title = 'Disk and recovery time as history grows';
  const about = `Each window has ${count(transfers)} transfers between ${count(accounts)} accounts, and is archived after the next.`;
  const chart = svg(4 * WIDTH, HEIGHT, { 'aria-label': title }, panels);
  return documentOf({ title, style: STYLE, body: `<h1>${title}</h1><p>${about}</p>${chart}` });
}
