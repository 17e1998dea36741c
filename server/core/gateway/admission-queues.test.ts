import { describe, expect, it, vi } from 'vitest';
import {
  CALLER_ACTIVE_MS,
  PARTS_BESIDE_SMALL_BYTES,
  READS_SMALL,
  READS_UNDER_WAY,
} from '../limits.ts';
import type { AdmissionTicket } from './admission.ts';
import { AdmissionQueues } from './admission-queues.ts';

const KIB = 1 << 10;
const MIB = 1 << 20;

/** 2 MiB of writes may be under way, and 64 MiB may wait. Each request has its own connection. */
function setUp() {
  let nowMs = 0;
  const gateway = { hasCapacity: true, onCapacity: () => {}, limitParts: vi.fn() };
  const written: number[] = [];
  const queues = new AdmissionQueues(
    gateway,
    () => nowMs,
    (tookMs) => written.push(tookMs),
  );
  const ask = (caller: string, count: number, bytes: number, queue = queues.writes) => {
    const underWay: AdmissionTicket[] = [];
    const refused: unknown[] = [];
    for (let i = 0; i < count; i += 1) {
      const begin = (place: AdmissionTicket) => underWay.push(place);
      queue.enter({ caller, connection: `${i}` }, bytes, begin, (error) => refused.push(error));
    }
    const end = () => {
      for (const place of underWay.splice(0)) place.leave(false);
    };
    return { underWay, refused, end };
  };
  const pass = (ms: number) => {
    nowMs += ms;
    queues.step();
  };
  return { gateway, queues, ask, pass, written };
}

it('reports how long each answered write took, including its wait for admission', () => {
  const { queues, ask, pass, written } = setUp();
  const writes = ask('bulk', 3, 2 * MIB);
  const read = ask('bulk', 1, 1, queues.reads);
  pass(5);
  writes.underWay[0]!.leave(true);
  read.underWay[0]!.leave(true);
  pass(7);
  writes.underWay[1]!.leave(true);
  writes.underWay[2]!.leave(false);
  expect(written).toEqual([5, 12]);
});

describe("a caller's quota", () => {
  it('is everything while it is alone, half beside another caller, and everything again once that has gone', () => {
    const { ask, pass } = setUp();
    const greedy = ask('greedy', 100, 128 * KIB);
    expect(greedy.underWay).toHaveLength(16);
    const other = ask('other', 1, 8 * KIB);
    greedy.end();
    other.end();
    expect(greedy.underWay).toHaveLength(8);
    const again = ask('other', 1, 8 * KIB);
    expect(again.underWay).toHaveLength(1);
    again.end();
    pass(CALLER_ACTIVE_MS);
    pass(1);
    greedy.end();
    expect(greedy.underWay).toHaveLength(16);
  });

  it('of the queue leaves as much for others, once one of them has tried', () => {
    const { ask } = setUp();
    const greedy = ask('greedy', 70, MIB);
    expect(greedy.refused).toHaveLength(70 - 2 - 64);
    expect(ask('other', 1, MIB).refused).toHaveLength(1);
    greedy.end();
    expect(ask('greedy', 1, MIB).refused).toMatchObject([
      { code: 'overloaded', nothingDone: true },
    ]);
    expect(ask('other', 1, MIB).refused).toHaveLength(0);
  });

  it('is one full request beside a reader, unless it is that reader itself', () => {
    for (const [reader, count] of [
      ['other', 1],
      ['greedy', 4],
    ] as const) {
      const { queues, ask, pass } = setUp();
      ask(reader, 1, 20, queues.reads).end();
      pass(100);
      expect(ask('greedy', 24, 512 * KIB).underWay).toHaveLength(count);
    }
  });
});

describe('small callers', () => {
  it('begin at once though another has used all capacity, until they are no longer small', () => {
    const { gateway, ask } = setUp();
    ask('greedy', 70, MIB);
    gateway.hasCapacity = false;
    const small = ask('small', 3, KIB);
    expect([small.underWay.length, small.refused.length]).toEqual([2, 1]);
  });

  it('have a reserve with a limit, which takes nothing from others', () => {
    const { queues, ask } = setUp();
    const greedy = ask('greedy', 50, 0, queues.reads);
    expect(greedy.underWay).toHaveLength(READS_UNDER_WAY.start);
    const small = ['a', 'b', 'c', 'd', 'e'].map((name) => ask(name, 1, 0, queues.reads));
    expect(small.flatMap(({ underWay }) => underWay)).toHaveLength(READS_SMALL.reserve);
    greedy.end();
    expect(greedy.underWay).toHaveLength(READS_UNDER_WAY.start / 2);
  });
});

it('sends large requests unit by unit only while a small caller is active', () => {
  const { gateway, ask, pass } = setUp();
  ask('greedy', 3, MIB);
  pass(100);
  expect(gateway.limitParts).toHaveBeenLastCalledWith(Number.POSITIVE_INFINITY);
  ask('small', 1, 128).end();
  pass(100);
  expect(gateway.limitParts).toHaveBeenLastCalledWith(PARTS_BESIDE_SMALL_BYTES);
  pass(CALLER_ACTIVE_MS);
  pass(100);
  expect(gateway.limitParts).toHaveBeenLastCalledWith(Number.POSITIVE_INFINITY);
});

it('is idle only while no caller is active', () => {
  const { queues, ask, pass } = setUp();
  expect(queues.isIdle).toBe(true);
  const asked = ask('reader', 1, 1, queues.reads);
  pass(2 * CALLER_ACTIVE_MS);
  expect(queues.isIdle).toBe(false);
  asked.end();
  pass(1);
  pass(1);
  expect(queues.isIdle).toBe(true);
});
