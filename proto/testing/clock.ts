import { performance as imported } from 'node:perf_hooks';
import { vi } from 'vitest';

const real = { setTimeout, setInterval, clearInterval };
let driver: NodeJS.Timeout | undefined;

/**
 * Replaces timers, `Date` and `performance` by a fake clock that advances `msPerTurn` per
 * event-loop iteration, at most once in a real millisecond. It is for tests that have both ends of
 * their sockets in one process: an exchange takes the same number of iterations on any machine, so
 * a timeout expires at the same point however long the process waits for a CPU.
 *
 * The clock counts whole milliseconds, so a shorter interval would fire without end.
 *
 * With 0, only `vi.advanceTimersByTime` moves the clock. A second call changes the speed. The
 * returned function restores the real clock; Vitest calls it if `beforeEach` or `beforeAll` returns
 * it.
 */
export function useTurnClock(msPerTurn = 1): () => void {
  if (!vi.isFakeTimers()) {
    const startMs = Math.ceil(performance.now());
    vi.useFakeTimers({
      toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
      fakeNodeBuiltins: true,
    });
    // Vitest replaces only the global object, and starts it at 0.
    const elapsedMs = performance.now.bind(performance);
    imported.now = performance.now = () => startMs + elapsedMs();
  }
  real.clearInterval(driver);
  if (msPerTurn > 0) driver = real.setInterval(() => vi.advanceTimersByTime(msPerTurn), 1);
  return () => {
    real.clearInterval(driver);
    vi.useRealTimers();
    Reflect.deleteProperty(imported, 'now');
  };
}

/** Waits until the condition holds, under any clock. The test's own timeout ends the wait. */
export async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => real.setTimeout(resolve, 1));
}
