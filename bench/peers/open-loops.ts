import { sendAtRate } from '../runner/loops.ts';
import { latencyOf } from '../runner/timings.ts';
import type { OpenLoop } from './report.ts';

/**
 * Latency above which a system counts as unable to keep up with the offered rate. Beyond that,
 * latency would only reflect the length of the loop.
 */
export const BEHIND_MS_MAX = 2_000;

/** One open-loop measurement at a rate with which the system kept up. */
export interface OpenRun {
  readonly perSecond: number;
  readonly tookMs: readonly number[];
  readonly serverCpuUs: number;
}

interface Options {
  readonly rates: readonly number[];
  readonly seconds: number;
  readonly send: (number: number) => Promise<void>;
  /** Returns the servers' cumulative CPU time in µs. */
  readonly cpuUs: () => number;
}

/**
 * Offers each rate for `seconds`, lowest first, and stops at the first one with which the system
 * cannot keep up. Returns the measurements before that one.
 */
export async function runOpenLoops({ rates, seconds, send, cpuUs }: Options): Promise<OpenRun[]> {
  const runs: OpenRun[] = [];
  for (const perSecond of rates.toSorted((a, b) => a - b)) {
    const behind = new AbortController();
    const { signal } = behind;
    const beforeUs = cpuUs();
    const { tookMs } = await sendAtRate({ perSecond, seconds, signal }, async (number, dueMs) => {
      await send(number);
      if (performance.now() - dueMs > BEHIND_MS_MAX) behind.abort();
    });
    if (signal.aborted) break;
    runs.push({ perSecond, tookMs, serverCpuUs: cpuUs() - beforeUs });
  }
  return runs;
}

/** Summarizes the open-loop measurements of all rounds at the rate `perSecond`. */
export function openLoopOf(perSecond: number, all: readonly OpenRun[]): OpenLoop {
  const runs = all.filter((run) => run.perSecond === perSecond);
  if (runs.length === 0) return { perSecond, turns: 0, latencyMs: null, serverCpuUs: null };
  const tookMs = runs.flatMap((run) => run.tookMs);
  const cpuUs = runs.reduce((sum, run) => sum + run.serverCpuUs, 0);
  return {
    perSecond,
    turns: runs.length,
    latencyMs: latencyOf(tookMs),
    serverCpuUs: cpuUs / tookMs.length,
  };
}
