import { msText, timeText } from '../../sim/report/html/format.ts';
import { type AxisScale, logScale } from '../../sim/report/html/scales.ts';
import { element, line, path, svg, text, titled, xAxis } from '../../sim/report/html/svg.ts';
import { FAULT_KINDS } from './plan.ts';
import { gapsOf, type RoundReport, spread } from './report.ts';

export const CHART_STYLE = `
svg { min-width: 44rem } svg .median { stroke: var(--ink); stroke-width: 1.6 }
svg .stood { fill: var(--line-a); stroke: var(--line-a); fill-opacity: .4 }
svg .hit { fill: var(--line-b); stroke: var(--line-b); fill-opacity: .4 }
@media print { svg { min-width: 0 } }`;

const WIDTH = 1_040;
const LEFT = 126;
const RIGHT = 24;
const LEGEND_HEIGHT = 30;
const ROW_HEIGHT = 38;
const LEGEND_STEP = 270;

/**
 * The chart's two series of clients. They differ in shape as well as colour, for colour-blind
 * readers and greyscale prints.
 */
const CLIENTS = [
  {
    lost: false,
    name: 'worst client in an unaffected zone',
    offsetY: 11,
    mark: (x: number, y: number) => element('circle', { class: 'stood', cx: x, cy: y, r: 4 }),
  },
  {
    lost: true,
    name: 'worst client of a zone that was hit',
    offsetY: 27,
    mark: (x: number, y: number) => path('hit', `M${x} ${y - 5}l5 5-5 5-5-5z`),
  },
] as const;

/**
 * Returns an SVG chart with a row for each kind of fault, and in it a mark for each round's gap
 * (the longest time without a response).
 */
export function gapChart(rounds: readonly RoundReport[]): string {
  const scale = scaleFor(CLIENTS.flatMap(({ lost }) => gapsOf(rounds, lost)));
  const rows = FAULT_KINDS.map((kind) => rounds.filter((round) => round.kind === kind))
    .filter((ofKind) => ofKind.length > 0)
    .map((ofKind, i) => row(ofKind, scale, LEGEND_HEIGHT + i * ROW_HEIGHT));
  const bottom = LEGEND_HEIGHT + rows.length * ROW_HEIGHT;
  const label = 'The gaps of each round, by fault. The tables of this page hold the figures.';
  const grid = xAxis(scale, timeText, LEGEND_HEIGHT, bottom);
  return svg(WIDTH, bottom + 20, { 'aria-label': label }, [legend(), grid, ...rows]);
}

/**
 * Returns a logarithmic scale that covers all gaps, with ticks at 1, 2 and 5 times each power of
 * 10.
 */
function scaleFor(gapsMs: readonly number[]): AxisScale {
  const [min, max] = [Math.max(1, Math.min(100, ...gapsMs)), Math.max(1_000, ...gapsMs)];
  const { at, ticks } = logScale(min, max, LEFT, WIDTH - RIGHT);
  return { at, ticks: ticks.flatMap((ms) => [ms, 2 * ms, 5 * ms]).slice(0, -2) };
}

function row(rounds: readonly RoundReport[], { at }: AxisScale, top: number): string {
  const marks = CLIENTS.flatMap(({ lost, offsetY, mark }) => {
    const medianMs = spread(gapsOf(rounds, lost))?.p50;
    if (medianMs === undefined) return [];
    const y = top + offsetY;
    const gaps = rounds.flatMap((round) =>
      gapsOf([round], lost).map((ms) =>
        titled(`round ${round.number}: ${msText(ms)}`, mark(at(ms), y)),
      ),
    );
    return [medianMark(at(medianMs), y), ...gaps];
  });
  const name = text('panel', 0, top + ROW_HEIGHT / 2 + 4, rounds[0]!.kind);
  const bottom = top + ROW_HEIGHT;
  return name + line('grid', 0, bottom, WIDTH - RIGHT, bottom) + marks.join('');
}

function legend(): string {
  const entries = [...CLIENTS, { name: 'median', mark: medianMark }].map(({ name, mark }, i) => {
    const x = LEFT + 5 + i * LEGEND_STEP;
    return mark(x, 12) + text('', x + 11, 16, name);
  });
  return entries.join('');
}

function medianMark(x: number, y: number): string {
  return line('median', x, y - 7, x, y + 7);
}
