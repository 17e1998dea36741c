import { setTimeout as sleep } from 'node:timers/promises';

/** A sender that is behind pauses after this time, so that answers and timeouts free its memory. */
const BURST_MS_MAX = 1_000;

interface Options {
  /** The loop ends after so many requests, or when the signal is aborted. */
  readonly count?: number;
  readonly signal?: AbortSignal;
  /** Requests that fall due within this time leave together. */
  readonly paceMs?: number;
}

/**
 * Calls `send` for each request when it falls due, whether or not earlier ones are answered. Times
 * are those of `performance.now()`.
 */
export async function openLoop(
  perSecond: number,
  { count = Number.POSITIVE_INFINITY, signal, paceMs = 2 }: Options,
  send: (number: number, dueMs: number) => void,
): Promise<void> {
  const perMs = perSecond / 1_000;
  const startMs = performance.now();
  for (let sent = 0; sent < count && signal?.aborted !== true; ) {
    // The first request falls due at the start.
    const due = Math.min(count, 1 + Math.floor((performance.now() - startMs) * perMs));
    const pauseMs = performance.now() + BURST_MS_MAX;
    for (; sent < due && performance.now() < pauseMs; sent += 1) send(sent, startMs + sent / perMs);
    await sleep(paceMs);
  }
}
