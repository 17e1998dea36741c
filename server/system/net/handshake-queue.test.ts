import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type Handshake, HandshakeQueue } from './handshake-queue.ts';
import { ARRIVALS_MAX, HANDSHAKE_PARK_MS, HOST_PARKED_MAX, PARKED_MAX } from './limits.ts';

let queue: HandshakeQueue;
let begun: Handshake[];
let aborted: Handshake[];

beforeEach(() => {
  vi.useFakeTimers();
  queue = new HandshakeQueue();
  begun = [];
  aborted = [];
});
afterEach(() => vi.useRealTimers());

function arrive(count: number, host = 'a'): void {
  for (let i = 0; i < count; i += 1) {
    const one: Handshake = { host, begin: () => begun.push(one), abort: () => aborted.push(one) };
    queue.add(one);
  }
  vi.advanceTimersByTime(0);
}

it('works on eight at a time, and begins the next in another event-loop iteration', () => {
  arrive(20);
  queue.remove(begun[0]!);
  expect(begun).toHaveLength(8);
  vi.advanceTimersByTime(0);
  expect(begun).toHaveLength(9);
});

it('frees the slot of a silent caller, and ends its handshake after 5 s', () => {
  arrive(9);
  vi.advanceTimersByTime(4_999);
  expect([begun.length, aborted.length]).toEqual([9, 0]);
  vi.advanceTimersByTime(1);
  expect(aborted).toEqual(begun.slice(0, 8));
});

it('makes a host with many silent callers pay for them itself', () => {
  arrive(8);
  arrive(ARRIVALS_MAX);
  arrive(1, 'b');
  expect(aborted.map(({ host }) => host)).toEqual(['a']);
  vi.advanceTimersByTime(HANDSHAKE_PARK_MS + 1);
  expect(begun[9]!.host).toBe('b');
});

it('cuts no handshake of a busy host short, and serves others meanwhile', () => {
  arrive(600);
  vi.advanceTimersByTime(4_000);
  expect([begun.length, aborted.length]).toEqual([HOST_PARKED_MAX, 0]);
  arrive(1, 'b');
  expect(begun.at(-1)!.host).toBe('b');
});

it('limits the silent callers of all hosts together', () => {
  for (let host = 0; host < 500; host += 1) arrive(1, `${host}`);
  vi.advanceTimersByTime(3_050);
  expect(begun.filter((one) => !aborted.includes(one))).toHaveLength(8 + PARKED_MAX);
});
