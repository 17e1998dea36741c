import { timeText } from '../html/figure-text.ts';

/** All panels of a timeline share one time axis. */
export const WIDTH = 1_040;
export const LEFT = 126;
export const RIGHT = 14;
const PLOT = WIDTH - LEFT - RIGHT;

export class TimeAxis {
  readonly fromMs: number;
  readonly toMs: number;

  constructor(fromMs: number, toMs: number) {
    this.fromMs = fromMs;
    this.toMs = Math.max(toMs, fromMs + 1);
  }

  has(ms: number): boolean {
    return ms >= this.fromMs && ms <= this.toMs;
  }

  /** Times outside lie on the nearer edge. */
  x(ms: number): number {
    const share = (ms - this.fromMs) / (this.toMs - this.fromMs);
    return place(LEFT + Math.min(1, Math.max(0, share)) * PLOT);
  }

  ticks(): { readonly ms: number; readonly text: string }[] {
    const stepMs = TIME_STEPS_MS.find((step) => (this.toMs - this.fromMs) / step <= TICKS_MAX)!;
    const first = Math.ceil(this.fromMs / stepMs) * stepMs;
    const ticks: { ms: number; text: string }[] = [];
    for (let ms = first; ms <= this.toMs; ms += stepMs)
      ticks.push({ ms, text: tickText(ms, stepMs) });
    return ticks;
  }
}

const TICKS_MAX = 12;
const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;
const TIME_STEPS_MS = [
  ...[10, 20, 50, 100, 200, 500],
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 2, 5, 10, 30].map((minutes) => minutes * MINUTE_MS),
  ...[1, 2, 4, 24, 24 * 7, 24 * 70].map((hours) => hours * HOUR_MS),
  Number.POSITIVE_INFINITY,
];

function tickText(ms: number, stepMs: number): string {
  if (stepMs >= 10 * MINUTE_MS) {
    const minutes = `${Math.floor((ms % HOUR_MS) / MINUTE_MS)}`.padStart(2, '0');
    return `${Math.floor(ms / HOUR_MS)}:${minutes} h`;
  }
  if (stepMs >= MINUTE_MS) return timeText(ms);
  return `${Number((ms / SECOND_MS).toFixed(2))} s`;
}

/** The largest value lies at `top`. */
export interface ValueAxis {
  readonly y: (value: number) => number;
  readonly ticks: readonly number[];
}

export function linearAxis(max: number, top: number, height: number): ValueAxis {
  const step = niceStep(Math.max(max, 1) / 3);
  const end = Math.max(step, Math.ceil((max * 1.02) / step) * step);
  const ticks: number[] = [];
  for (let value = 0; value <= end + step / 2; value += step) ticks.push(value);
  return { ticks, y: (value) => place(top + height * (1 - Math.min(value, end) / end)) };
}

/** The axis has decades of milliseconds. */
export function logAxis(min: number, max: number, top: number, height: number): ValueAxis {
  const low = Math.floor(Math.log10(Math.max(min, 0.1)) + 1e-9);
  const high = Math.max(low + 1, Math.ceil(Math.log10(Math.max(max, 0.1)) - 1e-9));
  const ticks = Array.from({ length: high - low + 1 }, (_, i) => 10 ** (low + i));
  const y = (value: number) => {
    const share = (Math.log10(Math.max(value, 1e-9)) - low) / (high - low);
    return place(top + height * (1 - Math.min(1, Math.max(0, share))));
  };
  return { ticks, y };
}

function niceStep(least: number): number {
  const power = 10 ** Math.floor(Math.log10(least));
  const nice = [1, 2, 2.5, 5, 10].find((times) => times * power >= least - 1e-9)! * power;
  return nice < 1 ? 1 : nice;
}

/** A tenth of a unit is fine enough. */
export function place(value: number): number {
  return Math.round(value * 10) / 10;
}
