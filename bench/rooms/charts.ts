import { timeText } from '../../sim/report/html/format.ts';
import { logScale, type TimeScale, timeScale } from '../../sim/report/html/scales.ts';
import { element, line, rect, svg, text, titled, yAxis } from '../../sim/report/html/svg.ts';
import type { LoadSpan, RoomsReport, SpanStats } from './report.ts';
import { phaseText } from './text.ts';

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

/** The time axis and shaded phases that the placement chart and the latency chart share. */
class Frame {
  readonly #phases: RoomsReport['phases'];
  /** The time scale, with 0 at the start of the first phase. */
  readonly #time: TimeScale;
  readonly fromMs: number;

  constructor({ phases }: RoomsReport) {
    this.#phases = phases;
    this.fromMs = phases[0]!.fromMs;
    this.#time = timeScale(0, phases.at(-1)!.toMs - this.fromMs, LEFT, WIDTH - RIGHT);
  }

  x(atMs: number): number {
    return this.#time.at(atMs - this.fromMs);
  }

  box(kind: string, { fromMs, toMs }: LoadSpan, y: number, height: number, title: string): string {
    return titled(title, rect(kind, this.x(fromMs), y, this.x(toMs) - this.x(fromMs), height));
  }

  svg(name: string, height: number, parts: readonly string[]): string {
    const phases = this.#phases.map((phase, i) => {
      const shade = i % 2 === 1 ? this.box('moving', phase, 0, TOP + height, phaseText(phase)) : '';
      return (
        shade +
        text('panel', this.x((phase.fromMs + phase.toMs) / 2), 14, phaseText(phase), 'middle')
      );
    });
    const { ticks, at, label } = this.#time;
    const times = ticks.map((ms) => text('', at(ms), TOP + height + 15, label(ms), 'middle'));
    return svg(WIDTH, TOP + height + AXIS, { 'aria-label': name }, [...phases, ...times, ...parts]);
  }
}

/**
 * Returns an SVG chart of each unit's replicas over time: a block for each unit, with a row for
 * each zone.
 */
export function staysChart(report: RoomsReport): string {
  const { units, servers, stays } = report;
  const frame = new Frame(report);
  const block = servers.length * LANE + UNIT_GAP;
  const top = (unit: number) => TOP + (unit - 1) * block;
  const labels = Array.from({ length: units }, (_, i) => {
    const y = top(i + 1);
    const lanes = servers.map(({ zone }, lane) =>
      text('lane', LEFT - 5, y + lane * LANE + 8, zone, 'end'),
    );
    const rule = line('grid', 0, y - UNIT_GAP / 2, WIDTH - RIGHT, y - UNIT_GAP / 2);
    return rule + text('panel', 0, y + block / 2, `unit ${i + 1}`) + lanes.join('');
  });
  const bars = stays.map((stay) => {
    const lane = servers.findIndex(({ id }) => id === stay.serverId);
    const title = `unit ${stay.unitId}: ${servers[lane]!.zone} ${stay.part}`;
    return frame.box(stay.part, stay, top(stay.unitId) + lane * LANE, LANE - 1, title);
  });
  return frame.svg('Where each unit lives over time', units * block, [...labels, ...bars]);
}

/**
 * Returns an SVG chart of latency over time. The scale is logarithmic, so that both the median and
 * a pause are visible.
 */
export function latencyChart(report: RoomsReport): string {
  const frame = new Frame(report);
  const steps = report.timeline.filter(
    ({ fromMs, transfers, failed }) => fromMs >= frame.fromMs && transfers > failed,
  );
  const maxMs = Math.max(100, ...steps.map(({ slowestMs }) => slowestMs));
  const scale = logScale(1, maxMs, TOP + LATENCY_HEIGHT, TOP);
  const lines = (['slowestMs', 'p99Ms', 'p50Ms'] as const).map((figure) => {
    const point = (step: SpanStats) =>
      `${frame.x((step.fromMs + step.toMs) / 2)},${scale.at(step[figure])}`;
    return element('polyline', { class: figure, points: steps.map(point).join(' ') });
  });
  const grid = yAxis(scale, timeText, LEFT, WIDTH - RIGHT);
  return frame.svg('Time to an answer', LATENCY_HEIGHT, [grid, ...lines]);
}
