import { escaped } from '../../sim/report/html/escape.ts';
import { timeText } from '../../sim/report/html/figure-text.ts';
import type { Figures, RoomsReport, Span } from './report.ts';

export const CHART_STYLE = `
.leads { fill: var(--line-a); background: var(--line-a) }
.votes { fill: var(--line-a); background: var(--line-a); opacity: .33 }
.follows { fill: #d9a441; background: #d9a441; opacity: .75 }
.moving { fill: var(--panel) } svg .lane { font-size: 9px }
polyline { fill: none; stroke-width: 1.5; stroke-linejoin: round }
.p50Ms { stroke: var(--line-a); background: var(--line-a) } .slowestMs { stroke: var(--line-b); background: var(--line-b) }
.p99Ms { stroke: #d9a441; background: #d9a441 }
.key { display: inline-block; width: 1.1em; height: .7em; margin: 0 .35em 0 .9em } .key:first-child { margin-left: 0 }`;

const WIDTH = 1_060;
const LEFT = 84;
const RIGHT = 14;
const TOP = 24;
const AXIS = 22;
const LANE = 10;
const UNIT_GAP = 8;
const LATENCY_HEIGHT = 220;

/** Both charts have the same axis of time, with the phases behind it. */
class Frame {
  readonly #phases: RoomsReport['phases'];
  readonly span: Span;

  constructor({ phases }: RoomsReport) {
    this.#phases = phases;
    this.span = { fromMs: phases[0]!.fromMs, toMs: phases.at(-1)!.toMs };
  }

  x(atMs: number): number {
    const { fromMs, toMs } = this.span;
    const share = Math.min(1, Math.max(0, (atMs - fromMs) / (toMs - fromMs)));
    return Math.round((LEFT + share * (WIDTH - LEFT - RIGHT)) * 10) / 10;
  }

  box(kind: string, { fromMs, toMs }: Span, y: number, height: number, title = ''): string {
    const width = (this.x(toMs) - this.x(fromMs)).toFixed(1);
    return `<rect class="${kind}" x="${this.x(fromMs)}" y="${y}" width="${width}" height="${height}"><title>${escaped(title)}</title></rect>`;
  }

  svg(label: string, height: number, parts: readonly string[]): string {
    const phases = this.#phases.map((phase, i) => {
      const middle = this.x((phase.fromMs + phase.toMs) / 2);
      const shade = i % 2 === 1 ? this.box('moving', phase, 0, TOP + height, phase.name) : '';
      return `${shade}<text class="panel" x="${middle}" y="14" text-anchor="middle">${escaped(phase.name)}</text>`;
    });
    const seconds = (this.span.toMs - this.span.fromMs) / 1_000;
    const step = [1, 2, 5, 10, 30, 60, 300].find((one) => seconds / one <= 14) ?? 1_800;
    const ticks = Array.from({ length: Math.floor(seconds / step) + 1 }, (_, i) => {
      const x = this.x(this.span.fromMs + i * step * 1_000);
      return `<text x="${x}" y="${TOP + height + 15}" text-anchor="middle">${i * step} s</text>`;
    });
    return `<svg viewBox="0 0 ${WIDTH} ${TOP + height + AXIS}" role="img" aria-label="${label}">${[...phases, ...ticks, ...parts].join('')}</svg>`;
  }
}

/** Draws a block for each unit, with a lane for each room. */
export function staysChart(report: RoomsReport): string {
  const { units, servers, stays } = report;
  const frame = new Frame(report);
  const block = servers.length * LANE + UNIT_GAP;
  const top = (unit: number) => TOP + (unit - 1) * block;
  const labels = Array.from({ length: units }, (_, i) => {
    const y = top(i + 1);
    const lanes = servers.map(
      ({ zone }, lane) =>
        `<text class="lane" x="${LEFT - 5}" y="${y + lane * LANE + 8}" text-anchor="end">${escaped(zone)}</text>`,
    );
    return `${gridLine(y - UNIT_GAP / 2, 0)}<text class="panel" x="0" y="${y + block / 2}">unit ${i + 1}</text>${lanes.join('')}`;
  });
  const bars = stays.map((stay) => {
    const lane = servers.findIndex(({ id }) => id === stay.serverId);
    const title = `unit ${stay.unitId}: ${servers[lane]!.zone} ${stay.part}`;
    return frame.box(stay.part, stay, top(stay.unitId) + lane * LANE, LANE - 1, title);
  });
  return frame.svg('Where each unit lives over time', units * block, [...labels, ...bars]);
}

/** The scale is logarithmic, so that the median and a pause both show. */
export function latencyChart(report: RoomsReport): string {
  const frame = new Frame(report);
  const steps = report.timeline.filter(
    ({ fromMs, transfers, failed }) => fromMs >= frame.span.fromMs && transfers > failed,
  );
  const decades = Math.ceil(Math.log10(Math.max(100, ...steps.map(({ slowestMs }) => slowestMs))));
  const y = (ms: number) =>
    Math.round(TOP + LATENCY_HEIGHT * (1 - Math.log10(Math.max(1, ms)) / decades));
  const grid = Array.from({ length: decades + 1 }, (_, i) => {
    const ms = 10 ** i;
    return `${gridLine(y(ms), LEFT)}<text x="${LEFT - 5}" y="${y(ms) + 3}" text-anchor="end">${timeText(ms)}</text>`;
  });
  const point = (step: Figures, ms: number) => `${frame.x((step.fromMs + step.toMs) / 2)},${y(ms)}`;
  const lines = (['slowestMs', 'p99Ms', 'p50Ms'] as const).map(
    (figure) =>
      `<polyline class="${figure}" points="${steps.map((step) => point(step, step[figure])).join(' ')}"/>`,
  );
  return frame.svg('Time to an answer', LATENCY_HEIGHT, [...grid, ...lines]);
}

function gridLine(y: number, fromX: number): string {
  return `<line class="grid" x1="${fromX}" x2="${WIDTH - RIGHT}" y1="${y}" y2="${y}"/>`;
}
