import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 20;

/**
 * Waits until the condition holds, and gives the time that this took, in ms. Throws if it takes
 * longer than `withinMs`.
 */
export async function until(
  what: string,
  withinMs: number,
  condition: () => boolean | Promise<boolean>,
): Promise<number> {
  const startMs = performance.now();
  while (!(await condition())) {
    if (performance.now() - startMs > withinMs) {
      throw new Error(`timed out after ${withinMs} ms waiting for ${what}`);
    }
    await sleep(POLL_MS);
  }
  return performance.now() - startMs;
}
