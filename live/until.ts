import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 20;

/**
 * Polls until `condition` holds, and returns the elapsed time in ms. Throws after `withinMs`, with
 * `what` in the message.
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
