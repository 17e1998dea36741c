import { HOUR_MS, MINUTE_MS } from '../../../proto/time.ts';
import { timeText } from './format.ts';

/** A chart axis: `at` maps a value to a coordinate, clamped to the axis's range. */
export interface AxisScale {
  readonly at: (value: number) => number;
  readonly ticks: readonly number[];
}

export interface TimeScale extends AxisScale {
  readonly fromMs: number;
  readonly toMs: number;
  readonly label: (ms: number) => string;
}

const TIME_TICKS_MAX = 12;
const SECOND_MS = 1_000;
const TIME_STEPS_MS = [
  ...[10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 2, 5, 10, 30].map((minutes) => minutes * MINUTE_MS),
  ...[1, 2, 4, 24, 24 * 7, 24 * 70].map((hours) => hours * HOUR_MS),
  Number.POSITIVE_INFINITY,
];

/**
 * Returns a linear mapping of `min` to the coordinate `from` and `max` to `to`, clamped to that
 * range.
 */
export function linear(min: number, max: number, from: number, to: number): AxisScale['at'] {
  return (value) => {
    const share = Math.min(1, Math.max(0, (value - min) / (max - min)));
    return roundCoord(from + share * (to - from));
  };
}

/** Returns a linear axis from 0 to a round number above `max`, with about 3 steps of at least 1. */
export function countScale(max: number, from: number, to: number): AxisScale {
  const least = Math.max(max, 1) / 3;
  const power = 10 ** Math.floor(Math.log10(least));
  const times = [1, 2, 2.5, 5, 10].find((one) => one * power >= least - 1e-9)!;
  const step = Math.max(1, times * power);
  const end = Math.max(step, Math.ceil((max * 1.02) / step) * step);
  return { at: linear(0, end, from, to), ticks: multiples(step, 0, end) };
}

/**
 * Returns a logarithmic axis over the decades that contain `min` and `max`, from 0.1 at the lowest,
 * with a tick at each power of 10.
 */
export function logScale(min: number, max: number, from: number, to: number): AxisScale {
  const low = Math.floor(Math.log10(Math.max(min, 0.1)) + 1e-9);
  const high = Math.max(low + 1, Math.ceil(Math.log10(Math.max(max, 0.1)) - 1e-9));
  const at = linear(low, high, from, to);
  return {
    at: (value) => at(Math.log10(Math.max(value, 1e-9))),
    ticks: multiples(1, low, high).map((decade) => 10 ** decade),
  };
}

/**
 * Returns a time axis between the coordinates `from` and `to`, with ticks at round times from 10 ms
 * to weeks apart.
 */
export function timeScale(
  fromMs: number,
  endMs: number,
  from: number,
  to: number,
  ticksMax: number = TIME_TICKS_MAX,
): TimeScale {
  const toMs = Math.max(endMs, fromMs + 1);
  const stepMs = TIME_STEPS_MS.find((step) => (toMs - fromMs) / step <= ticksMax)!;
  const label = (ms: number): string => {
    if (stepMs < MINUTE_MS) return `${Number((ms / SECOND_MS).toFixed(2))} s`;
    if (stepMs < 10 * MINUTE_MS) return timeText(ms);
    const minutes = `${Math.floor((ms % HOUR_MS) / MINUTE_MS)}`.padStart(2, '0');
    return `${Math.floor(ms / HOUR_MS)}:${minutes} h`;
  };
  const ticks = multiples(stepMs, fromMs, toMs);
  return { fromMs, toMs, label, ticks, at: linear(fromMs, toMs, from, to) };
}

/** Rounds a coordinate to 0.1. */
export function roundCoord(value: number): number {
  return Math.round(value * 10) / 10;
}

function multiples(step: number, min: number, max: number): number[] {
  const first = Math.ceil(min / step);
  return Array.from({ length: Math.floor(max / step) - first + 1 }, (_, i) => (first + i) * step);
}
