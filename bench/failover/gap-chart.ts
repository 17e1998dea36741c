import { msText, timeText } from '../../sim/report/html/figure-text.ts';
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

/** Both kinds of clients differ by shape too, for those who see no colours and for grey paper. */
const CLIENTS = [
  {
    lost: false,
    name: 'worst client whose zone stood',
    offsetY: 11,
    mark: (x: number, y: number) => `<circle class="stood" cx="${x}" cy="${y}" r="4"/>`,
  },
  {
    lost: true,
    name: 'worst client of a zone that was hit',
    offsetY: 27,
    mark: (x: number, y: number) => `<path class="hit" d="M${x} ${y - 5}l5 5-5 5-5-5z"/>`,
  },
] as const;

interface GapAxis {
  readonly ticksMs: readonly number[];
  readonly x: (ms: number) => number;
}

/** Draws a row for each kind of fault, and in it the gaps of each of these rounds. */
export function gapChart(rounds: readonly RoundReport[]): string {
  const axis = axisFor(CLIENTS.flatMap(({ lost }) => gapsOf(rounds, lost)));
  const rows = FAULT_KINDS.map((kind) => rounds.filter((round) => round.kind === kind))
    .filter((ofKind) => ofKind.length > 0)
    .map((ofKind, i) => row(ofKind, axis, LEGEND_HEIGHT + i * ROW_HEIGHT));
  const bottom = LEGEND_HEIGHT + rows.length * ROW_HEIGHT;
  const grid = axis.ticksMs.map((ms) => {
    const x = axis.x(ms);
    return `<path class="grid" d="M${x} ${LEGEND_HEIGHT}V${bottom}"/>
<text x="${x}" y="${bottom + 15}" text-anchor="middle">${timeText(ms)}</text>`;
  });
  return `<svg viewBox="0 0 ${WIDTH} ${bottom + 20}" role="img"
aria-label="The gaps of each round, by fault. The tables of this page hold the figures.">
${legend()}${grid.join('')}${rows.join('\n')}</svg>`;
}

/** The axis is logarithmic, and has as many decades as the gaps need. */
function axisFor(gapsMs: readonly number[]): GapAxis {
  const decade = (ms: number) => Math.log10(Math.max(ms, 1));
  const low = Math.floor(decade(Math.min(100, ...gapsMs)));
  const high = Math.ceil(decade(Math.max(1_000, ...gapsMs)));
  const powers = Array.from({ length: high - low }, (_, i) => 10 ** (low + i));
  return {
    ticksMs: [...powers.flatMap((ms) => [ms, 2 * ms, 5 * ms]), 10 ** high],
    x: (ms) => Math.round(LEFT + ((decade(ms) - low) / (high - low)) * (WIDTH - LEFT - RIGHT)),
  };
}

function row(rounds: readonly RoundReport[], { x }: GapAxis, top: number): string {
  const marks = CLIENTS.flatMap(({ lost, offsetY, mark }) => {
    const medianMs = spread(gapsOf(rounds, lost))?.p50;
    if (medianMs === undefined) return [];
    const y = top + offsetY;
    const gaps = rounds.flatMap((round) =>
      gapsOf([round], lost).map(
        (ms) => `<g><title>round ${round.number}: ${msText(ms)}</title>${mark(x(ms), y)}</g>`,
      ),
    );
    return [medianMark(x(medianMs), y), ...gaps];
  });
  return `<text class="panel" x="0" y="${top + ROW_HEIGHT / 2 + 4}">${rounds[0]!.kind}</text>
<path class="grid" d="M0 ${top + ROW_HEIGHT}H${WIDTH - RIGHT}"/>${marks.join('')}`;
}

function legend(): string {
  const entries = [...CLIENTS, { name: 'median', mark: medianMark }].map(({ name, mark }, i) => {
    const x = LEFT + 5 + i * LEGEND_STEP;
    return `${mark(x, 12)}<text x="${x + 11}" y="16">${name}</text>`;
  });
  return entries.join('');
}

function medianMark(x: number, y: number): string {
  return `<path class="median" d="M${x} ${y - 7}v14"/>`;
}
