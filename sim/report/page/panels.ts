import { escaped } from '../html/escape.ts';
import { count, timeText } from '../html/figure-text.ts';
import { LEFT, linearAxis, logAxis, RIGHT, type TimeAxis, type ValueAxis, WIDTH } from './axis.ts';
import type { Series } from './series.ts';

/** A panel is a strip of the timeline with its upper edge at `top`. */
export interface Panel {
  readonly height: number;
  readonly draw: (top: number) => string;
  /** The legend stands above the panel's upper edge, and above the marks' lines. */
  readonly legend: (top: number) => string;
}

const CHART_HEIGHT = 92;

export function throughputPanel(series: Series, time: TimeAxis): Panel {
  const legend: Entry[] = [
    ['served', 'area', 'answered'],
    ['offered', 'dashed', 'fell due'],
  ];
  return chart('requests', 'a second', legend, (top) => {
    const axis = linearAxis(most(series.offered, series.served), top, CHART_HEIGHT);
    return (
      grid(axis, count) +
      area(series, series.served, time, axis, 'served') +
      steps(series, series.offered, time, axis, 'offered')
    );
  });
}

export function latencyPanel(series: Series, time: TimeAxis): Panel {
  const { p50Ms, p99Ms } = series;
  const legend: Entry[] = [
    ['p99', 'line', 'p99 of the answers that came'],
    ['p50', 'dashed', 'p50'],
  ];
  return chart('latency', 'log scale', legend, (top) => {
    const axis = logAxis(least(p50Ms), most(p50Ms, p99Ms), top, CHART_HEIGHT);
    return (
      grid(axis, timeText) +
      steps(series, p99Ms, time, axis, 'p99') +
      steps(series, p50Ms, time, axis, 'p50')
    );
  });
}

export function errorPanel(series: Series, time: TimeAxis): Panel {
  const legend: Entry[] = [['errors', 'area', 'sent again, or given up by the client']];
  return chart('errors', 'a second', legend, (top) => {
    const axis = linearAxis(most(series.errors), top, CHART_HEIGHT);
    return grid(axis, count) + errorArea(series, time, axis);
  });
}

/**
 * A step rises only at the first error of its bucket. The bucket itself may begin before the fault,
 * and errors must not seem to come before their cause.
 */
function errorArea(series: Series, time: TimeAxis, { y }: ValueAxis): string {
  const { fromMs, bucketMs, errors, firstErrorMs } = series;
  const edges = [...errors, 0].map((rate, i) => {
    const before = errors[i - 1] ?? 0;
    if (rate === before) return '';
    return `H${time.x(rate > before ? firstErrorMs[i]! : fromMs + i * bucketMs)}V${y(rate)}`;
  });
  return `<path class="area errors" d="M${LEFT} ${y(0)}${edges.join('')}H${WIDTH - RIGHT}"/>`;
}

export function openPanel(series: Series, time: TimeAxis): Panel {
  const legend: Entry[] = [['open', 'area', 'waiting for their answer']];
  return chart('open', 'requests', legend, (top) => {
    const axis = linearAxis(most(series.open), top, CHART_HEIGHT);
    return grid(axis, count) + area(series, series.open, time, axis, 'open');
  });
}

function chart(
  title: string,
  unit: string,
  entries: readonly Entry[],
  draw: (top: number) => string,
): Panel {
  const label = (top: number) =>
    `<text class="panel" x="0" y="${top + 10}">${title}</text><text x="0" y="${top + 24}">${unit}</text>`;
  return {
    height: CHART_HEIGHT,
    draw: (top) => label(top) + draw(top),
    legend: (top) => legendOf(top, entries),
  };
}

function grid({ ticks, y }: ValueAxis, text: (value: number) => string): string {
  return ticks
    .map(
      (value) =>
        `<line class="grid" x1="${LEFT}" x2="${WIDTH - RIGHT}" y1="${y(value)}" y2="${y(value)}"/>` +
        `<text x="${LEFT - 6}" y="${y(value) + 4}" text-anchor="end">${text(value)}</text>`,
    )
    .join('');
}

/** Each bucket is a step over its whole length, and a hole where there is no value. */
function steps(
  series: Series,
  values: Float64Array,
  time: TimeAxis,
  axis: ValueAxis,
  name: string,
) {
  return `<path class="line ${name}" d="${stepPath(series, values, time, axis)}"/>`;
}

function area(series: Series, values: Float64Array, time: TimeAxis, axis: ValueAxis, name: string) {
  const base = axis.y(0);
  const d = stepPath(series, values, time, axis, base);
  return `<path class="area ${name}" d="${d}"/>`;
}

function stepPath(
  { fromMs, bucketMs }: Series,
  values: Float64Array,
  time: TimeAxis,
  { y }: ValueAxis,
  base?: number,
): string {
  let path = '';
  let last: number | null = null;
  values.forEach((value, i) => {
    const startX = time.x(fromMs + i * bucketMs);
    const endX = time.x(fromMs + (i + 1) * bucketMs);
    if (!Number.isFinite(value)) {
      if (last !== null && base !== undefined) path += `V${base}`;
      last = null;
      return;
    }
    const at = y(value);
    if (last === null) path += base === undefined ? `M${startX} ${at}` : `M${startX} ${base}V${at}`;
    else if (at !== last) path += `V${at}`;
    path += `H${endX}`;
    last = at;
  });
  return last !== null && base !== undefined ? `${path}V${base}` : path;
}

type Entry = readonly [name: string, shape: 'area' | 'line' | 'dashed', text: string];

function legendOf(top: number, entries: readonly Entry[]): string {
  return entries
    .map(([name, shape, text], i) => {
      const y = top - 5;
      const x =
        LEFT + entries.slice(0, i).reduce((sum, entry) => sum + entry[2].length * 6 + 40, 0);
      const sample =
        shape === 'area'
          ? `<rect class="area ${name}" x="${x}" y="${y - 8}" width="18" height="8"/>`
          : `<path class="line ${name}" d="M${x} ${y - 4}h18"/>`;
      return `${sample}<text class="legend" x="${x + 23}" y="${y}">${escaped(text)}</text>`;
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
