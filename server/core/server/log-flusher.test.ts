import { expect, it, vi } from 'vitest';
import type { DiskDone } from '../disk.ts';
import type { Log } from '../log/log.ts';
import { LogFlusher } from './log-flusher.ts';

/**
 * Starts a flush on a fake log, whose `isMarkOwed` reports whether the closing marker was left to a
 * later flush.
 */
function started() {
  let done: DiskDone | null = null;
  const log = {
    isMarkOwed: false,
    get flushing() {
      return done !== null;
    },
    flush(next: DiskDone) {
      done = next;
      log.isMarkOwed = false;
    },
    announceFlush: () => (log.isMarkOwed = true),
    withdrawFlush: () => (log.isMarkOwed = false),
  };
  const events = { started: vi.fn(), ended: vi.fn(), flushed: vi.fn(), failed: vi.fn() };
  const flushes = new LogFlusher(log as unknown as Log, events);
  const flush = () => {
    flushes.request();
    flushes.startIfRequested();
    done!(null);
    done = null;
  };
  const tick = (count: number) => {
    for (let i = 0; i < count; i += 1) flushes.tick();
  };
  return { log, flush, tick };
}

it('writes the closing marker once no flush has begun for 4 ticks', () => {
  const { log, flush, tick } = started();
  flush();
  tick(3);
  flush();
  tick(3);
  expect(log.isMarkOwed).toBe(true);
  tick(1);
  expect(log.isMarkOwed).toBe(false);
});
