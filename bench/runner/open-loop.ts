import { setTimeout as sleep } from 'node:timers/promises';

/**
 * Longest time that a sender which is behind schedule keeps sending without a break. The break lets
 * responses and timeouts run, which frees memory.
 */
const BURST_MS_MAX = 1_000;

interface Options {
  /** Number of requests to send. If absent, the loop runs until `signal` is aborted. */
  readonly count?: number;
  readonly signal?: AbortSignal;
  /**
   * Sleep between bursts, by default 2 ms. Requests that become due meanwhile are sent together.
   */
  readonly paceMs?: number;
}

/**
 * Calls `send` at a fixed rate, whether or not earlier requests are answered. `dueMs` is the
 * request's scheduled time by `performance.now()`.
 */
export async function openLoop(
  perSecond: number,
  { count = Number.POSITIVE_INFINITY, signal, paceMs = 2 }: Options,
  send: (number: number, dueMs: number) => void,
): Promise<void> {
  const perMs = perSecond / 1_000;
  const startMs = performance.now();
  for (let sent = 0; sent < count && signal?.aborted !== true;) {
    // The first request is due at the start.
    const due = Math.min(count, 1 + Math.floor((performance.now() - startMs) * perMs));
    const pauseMs = performance.now() + BURST_MS_MAX;
    for (; sent < due && performance.now() < pauseMs; sent += 1) send(sent, startMs + sent / perMs);
    await sleep(paceMs);
  }
}
