import { escaped } from '../../sim/report/html/html.ts';
import { linear } from '../../sim/report/html/scales.ts';
import { path, rect, svg, text } from '../../sim/report/html/svg.ts';
import { figure } from './tables.ts';

export const CHART_STYLE = `
.charts { display: grid; grid-template-columns: repeat(auto-fill, minmax(min(26rem, 100%), 1fr)); gap: 0 2rem }
.charts figure { margin-bottom: .2rem } svg .range { stroke: var(--ink); fill: none }
svg .own { fill: var(--line-a) } svg .peer { fill: var(--quiet) } svg .pale { fill-opacity: .35 }
table { font-size: .88rem } td:first-child { white-space: nowrap }`;

const WIDTH = 520;
const LEFT = 160;
const RIGHT = 110;
const ROW_HEIGHT = 24;

/**
 * One bar of a chart: solid up to `part`, and pale from there to `whole`. `isOwn` marks Evenkeel's
 * bar.
 */
export interface Bar {
  readonly name: string;
  readonly isOwn: boolean;
  readonly part: number;
  readonly whole: number;
  readonly range?: { readonly min: number; readonly max: number };
}

/**
 * Returns an HTML figure with horizontal bars on one linear scale from 0, each labelled with its
 * `part` and `whole`.
 */
export function barChart(caption: string, bars: readonly Bar[]): string {
  if (bars.length === 0) return '';
  const endOf = ({ whole, range }: Bar) => range?.max ?? whole;
  const at = linear(0, Math.max(...bars.map(endOf)) || 1, LEFT, WIDTH - RIGHT);
  // A nonzero bar is at least 1 pixel wide.
  const x = (value: number) => (value > 0 ? Math.max(LEFT + 1, at(value)) : LEFT);
  const rows = bars.map((bar, i) => {
    const { name, part, whole, range } = bar;
    const y = (i + 0.5) * ROW_HEIGHT;
    const kind = bar.isOwn ? 'own' : 'peer';
    return [
      text('panel', 0, y + 4, name),
      rect(`${kind} pale`, LEFT, y - 8, x(whole) - LEFT, 16),
      rect(kind, LEFT, y - 8, x(part) - LEFT, 16),
      range ? path('range', `M${x(range.min)} ${y - 4}v8m0-4H${x(range.max)}m0-4v8`) : '',
      text('', x(endOf(bar)) + 6, y + 4, `${figure(part)} / ${figure(whole)}`),
    ].join('');
  });
  const label = { 'aria-label': `${caption}. The table holds the figures.` };
  return `<figure><figcaption>${escaped(caption)}</figcaption>
${svg(WIDTH, bars.length * ROW_HEIGHT, label, rows)}</figure>`;
}
