import { count, timeText } from '../html/format.ts';
import { type AxisScale, countScale, logScale, type TimeScale } from '../html/scales.ts';
import { path, yAxis } from '../html/svg.ts';
import type { ChartFrame, LegendEntry, Panel } from './frame.ts';
import type { TimeSeries } from './series.ts';

const CHART_HEIGHT = 92;

export function throughputPanel(series: TimeSeries, time: TimeScale, frame: ChartFrame): Panel {
  const legend: LegendEntry[] = [
    ['box', 'area served', 'answered'],
    ['line', 'line offered', 'offered'],
  ];
  return chart('requests', 'per second', legend, (top) => {
    const axis = countScale(most(series.offered, series.served), top + CHART_HEIGHT, top);
    return (
      yAxis(axis, count, frame.left, frame.right) +
      area(series, series.served, time, axis, 'served') +
      steps(series, series.offered, time, axis, 'offered')
    );
  });
}

export function latencyPanel(series: TimeSeries, time: TimeScale, frame: ChartFrame): Panel {
  const { p50Ms, p99Ms } = series;
  const legend: LegendEntry[] = [
    ['line', 'line p99', 'p99 of answered requests'],
    ['line', 'line p50', 'p50'],
  ];
  return chart('latency', 'log scale', legend, (top) => {
    const axis = logScale(least(p50Ms), most(p50Ms, p99Ms), top + CHART_HEIGHT, top);
    return (
      yAxis(axis, timeText, frame.left, frame.right) +
      steps(series, p99Ms, time, axis, 'p99') +
      steps(series, p50Ms, time, axis, 'p50')
    );
  });
}

export function errorPanel(series: TimeSeries, time: TimeScale, frame: ChartFrame): Panel {
  const legend: LegendEntry[] = [['box', 'area errors', 'retried or abandoned by the client']];
  return chart('errors', 'per second', legend, (top) => {
    const axis = countScale(most(series.errors), top + CHART_HEIGHT, top);
    return yAxis(axis, count, frame.left, frame.right) + errorArea(series, time, axis, frame);
  });
}

/**
 * Renders the error rate as a stepped area. A step rises only at its bucket's first error, because
 * the bucket may begin before the fault, and errors must not appear to precede their cause.
 */
function errorArea(
  series: TimeSeries,
  time: TimeScale,
  { at: y }: AxisScale,
  frame: ChartFrame,
): string {
  const { fromMs, bucketMs, errors, firstErrorMs } = series;
  const edges = [...errors, 0].map((rate, i) => {
    const before = errors[i - 1] ?? 0;
    if (rate === before) return '';
    return `H${time.at(rate > before ? firstErrorMs[i]! : fromMs + i * bucketMs)}V${y(rate)}`;
  });
  return path('area errors', `M${frame.left} ${y(0)}${edges.join('')}H${frame.right}`);
}

export function openPanel(series: TimeSeries, time: TimeScale, frame: ChartFrame): Panel {
  const legend: LegendEntry[] = [['box', 'area open', 'waiting for an answer']];
  return chart('in flight', 'requests', legend, (top) => {
    const axis = countScale(most(series.open), top + CHART_HEIGHT, top);
    return (
      yAxis(axis, count, frame.left, frame.right) + area(series, series.open, time, axis, 'open')
    );
  });
}

function chart(title: string, unit: string, legend: Panel['legend'], draw: Panel['draw']): Panel {
  return { title, unit, legend, height: CHART_HEIGHT, draw };
}

/** Renders a step line with one step per time bucket, and a gap where a bucket has no value. */
function steps(
  series: TimeSeries,
  values: Float64Array,
  time: TimeScale,
  axis: AxisScale,
  name: string,
) {
  return path(`line ${name}`, stepPath(series, values, time, axis));
}

function area(
  series: TimeSeries,
  values: Float64Array,
  time: TimeScale,
  axis: AxisScale,
  name: string,
) {
  return path(`area ${name}`, stepPath(series, values, time, axis, axis.at(0)));
}

function stepPath(
  { fromMs, bucketMs }: TimeSeries,
  values: Float64Array,
  time: TimeScale,
  { at: y }: AxisScale,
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
