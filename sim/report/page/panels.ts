import { count, timeText } from '../html/figure-text.ts';
import { countScale, logScale, type Scale, type TimeScale } from '../html/scales.ts';
import { path, rect, text, yAxis } from '../html/svg.ts';
import type { Series } from './series.ts';

/** All panels of a timeline have this width and these margins. */
export const WIDTH = 1_040;
export const LEFT = 126;
export const RIGHT = 14;

/** A panel is a strip of the timeline with its upper edge at `top`. */
export interface Panel {
  readonly height: number;
  readonly draw: (top: number) => string;
  /** The legend stands above the panel's upper edge, and above the marks' lines. */
  readonly legend: (top: number) => string;
}

const CHART_HEIGHT = 92;

export function throughputPanel(series: Series, time: TimeScale): Panel {
  const legend: Entry[] = [
    ['served', 'area', 'answered'],
    ['offered', 'dashed', 'fell due'],
  ];
  return chart('requests', 'a second', legend, (top) => {
    const axis = countScale(most(series.offered, series.served), top + CHART_HEIGHT, top);
    return (
      grid(axis, count) +
      area(series, series.served, time, axis, 'served') +
      steps(series, series.offered, time, axis, 'offered')
    );
  });
}

export function latencyPanel(series: Series, time: TimeScale): Panel {
  const { p50Ms, p99Ms } = series;
  const legend: Entry[] = [
    ['p99', 'line', 'p99 of the answers that came'],
    ['p50', 'dashed', 'p50'],
  ];
  return chart('latency', 'log scale', legend, (top) => {
    const axis = logScale(least(p50Ms), most(p50Ms, p99Ms), top + CHART_HEIGHT, top);
    return (
      grid(axis, timeText) +
      steps(series, p99Ms, time, axis, 'p99') +
      steps(series, p50Ms, time, axis, 'p50')
    );
  });
}

export function errorPanel(series: Series, time: TimeScale): Panel {
  const legend: Entry[] = [['errors', 'area', 'sent again, or given up by the client']];
  return chart('errors', 'a second', legend, (top) => {
    const axis = countScale(most(series.errors), top + CHART_HEIGHT, top);
    return grid(axis, count) + errorArea(series, time, axis);
  });
}

/**
 * A step rises only at the first error of its bucket. The bucket itself may begin before the fault,
 * and errors must not seem to come before their cause.
 */
function errorArea(series: Series, time: TimeScale, { at: y }: Scale): string {
  const { fromMs, bucketMs, errors, firstErrorMs } = series;
  const edges = [...errors, 0].map((rate, i) => {
    const before = errors[i - 1] ?? 0;
    if (rate === before) return '';
    return `H${time.at(rate > before ? firstErrorMs[i]! : fromMs + i * bucketMs)}V${y(rate)}`;
  });
  return path('area errors', `M${LEFT} ${y(0)}${edges.join('')}H${WIDTH - RIGHT}`);
}

export function openPanel(series: Series, time: TimeScale): Panel {
  const legend: Entry[] = [['open', 'area', 'waiting for their answer']];
  return chart('open', 'requests', legend, (top) => {
    const axis = countScale(most(series.open), top + CHART_HEIGHT, top);
    return grid(axis, count) + area(series, series.open, time, axis, 'open');
  });
}

function chart(
  title: string,
  unit: string,
  entries: readonly Entry[],
  draw: (top: number) => string,
): Panel {
  const label = (top: number) => text('panel', 0, top + 10, title) + text('', 0, top + 24, unit);
  return {
    height: CHART_HEIGHT,
    draw: (top) => label(top) + draw(top),
    legend: (top) => legendOf(top, entries),
  };
}

function grid(scale: Scale, label: (value: number) => string): string {
  return yAxis(scale, label, LEFT, WIDTH - RIGHT);
}

/** Each bucket is a step over its whole length, and a hole where there is no value. */
function steps(series: Series, values: Float64Array, time: TimeScale, axis: Scale, name: string) {
  return path(`line ${name}`, stepPath(series, values, time, axis));
}

function area(series: Series, values: Float64Array, time: TimeScale, axis: Scale, name: string) {
  return path(`area ${name}`, stepPath(series, values, time, axis, axis.at(0)));
}

function stepPath(
  { fromMs, bucketMs }: Series,
  values: Float64Array,
  time: TimeScale,
  { at: y }: Scale,
  base?: number,
): string {
  let d = '';
  let last: number | null = null;
  values.forEach((value, i) => {
    const startX = time.at(fromMs + i * bucketMs);
    const endX = time.at(fromMs + (i + 1) * bucketMs);
    if (!Number.isFinite(value)) {
      if (last !== null && base !== undefined) d += `V${base}`;
      last = null;
      return;
    }
    const at = y(value);
    if (last === null) d += base === undefined ? `M${startX} ${at}` : `M${startX} ${base}V${at}`;
    else if (at !== last) d += `V${at}`;
    d += `H${endX}`;
    last = at;
  });
  return last !== null && base !== undefined ? `${d}V${base}` : d;
}

type Entry = readonly [name: string, shape: 'area' | 'line' | 'dashed', text: string];

function legendOf(top: number, entries: readonly Entry[]): string {
  return entries
    .map(([name, shape, words], i) => {
      const y = top - 5;
      const x =
        LEFT + entries.slice(0, i).reduce((sum, entry) => sum + entry[2].length * 6 + 40, 0);
      const sample =
        shape === 'area'
          ? rect(`area ${name}`, x, y - 8, 18, 8)
          : path(`line ${name}`, `M${x} ${y - 4}h18`);
      return sample + text('legend', x + 23, y, words);
    })
    .join('');
}

function most(...columns: readonly Float64Array[]): number {
  let max = 0;
  for (const column of columns) {
    for (const value of column) if (Number.isFinite(value) && value > max) max = value;
  }
  return max;
}

function least(column: Float64Array): number {
  let min = Number.POSITIVE_INFINITY;
  for (const value of column) if (value < min) min = value;
  return Number.isFinite(min) ? min : 1;
}
