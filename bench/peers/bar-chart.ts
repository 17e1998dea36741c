import { escaped } from '../../sim/report/html/escape.ts';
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

/** A bar is solid up to `part`, and pale from there to `whole`. */
export interface Bar {
  readonly name: string;
  readonly isOwn: boolean;
  readonly part: number;
  readonly whole: number;
  readonly range?: { readonly min: number; readonly max: number };
}

/** Draws bars on one linear scale from zero, each with its two figures. */
export function barChart(caption: string, bars: readonly Bar[]): string {
  if (bars.length === 0) return '';
  const endOf = ({ whole, range }: Bar) => range?.max ?? whole;
  const scale = (WIDTH - LEFT - RIGHT) / (Math.max(...bars.map(endOf)) || 1);
  const x = (value: number) => LEFT + Math.ceil(value * scale);
  const rows = bars.map((bar, i) => {
    const { name, part, whole, range } = bar;
    const y = (i + 0.5) * ROW_HEIGHT;
    const kind = bar.isOwn ? 'own' : 'peer';
    const box = (value: number) => `d="M${LEFT} ${y - 8}H${x(value)}v16H${LEFT}z"`;
    const whisker = range
      ? `<path class="range" d="M${x(range.min)} ${y - 4}v8m0-4H${x(range.max)}m0-4v8"/>`
      : '';
    return `<text class="panel" y="${y + 4}">${escaped(name)}</text>
<path class="${kind} pale" ${box(whole)}/><path class="${kind}" ${box(part)}/>${whisker}
<text x="${x(endOf(bar)) + 6}" y="${y + 4}">${figure(part)} / ${figure(whole)}</text>`;
  });
  return `<figure><figcaption>${escaped(caption)}</figcaption>
<svg viewBox="0 0 ${WIDTH} ${bars.length * ROW_HEIGHT}" role="img"
aria-label="${escaped(caption)}. The table holds the figures.">${rows.join('\n')}</svg></figure>`;
}
