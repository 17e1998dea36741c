import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { RateLimit } from './rate-limit.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function call(limit: RateLimit, transfers: number): boolean {
  try {
    limit.check();
  } catch {
    return false;
  }
  limit.take(transfers);
  return true;
}

describe('a rate limit of 100 transfers a second', () => {
  it('allows a burst of one second, and no more', () => {
    const limit = new RateLimit('cert:a', () => 100);
    const burst = () => Array.from({ length: 500 }).filter(() => call(limit, 1)).length;
    expect(burst()).toBe(100);
    vi.advanceTimersByTime(250);
    expect(burst()).toBe(25);
    vi.advanceTimersByTime(60_000);
    expect(burst()).toBe(100);
  });

  it('lets a larger request begin, and the next once the debt is paid off', () => {
    const limit = new RateLimit('cert:a', () => 100);
    expect(call(limit, 1_000)).toBe(true);
    vi.advanceTimersByTime(9_000);
    expect(call(limit, 1)).toBe(false);
    vi.advanceTimersByTime(10);
    expect(call(limit, 1_000)).toBe(true);
  });

  it('serves streams in order despite a flood of calls, but none that was cancelled', () => {
    const limit = new RateLimit('cert:a', () => 100);
    call(limit, 100);
    const gone: string[] = [];
    const streams = ['a', 'b', 'c'].map((name) => () => gone.push(name));
    for (const go of streams) limit.takeWhenReady({}, 200, go);
    limit.cancel(streams[1]!);
    const flood = setInterval(() => call(limit, 1), 1);
    vi.advanceTimersByTime(1_900);
    expect(gone).toEqual(['a']);
    vi.advanceTimersByTime(200);
    expect(gone).toEqual(['a', 'c']);
    clearInterval(flood);
  });

  it('gives a stream of single transfers its share beside batches, within the limit', () => {
    const limit = new RateLimit('cert:a', () => 100);
    const gone = { 1: 0, 20: 0 };
    const send = (size: 1 | 20, stream?: object) =>
      limit.takeWhenReady(stream ?? {}, size, () => {
        gone[size] += size;
        setTimeout(() => send(size, stream), 1);
      });
    send(1, {});
    for (let i = 0; i < 4; i += 1) send(20);
    vi.advanceTimersByTime(60_000);
    expect(Math.min(gone[1], gone[20])).toBeGreaterThan(2_000);
    expect(gone[1] + gone[20]).toBeLessThanOrEqual(6_200);
  });
});
