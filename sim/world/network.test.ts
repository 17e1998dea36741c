import { describe, expect, it } from 'vitest';
import type { Lane, PeerMessage } from '../../server/core/peers/messages.ts';
import { HEALTHY_LINK, Network } from './network.ts';
import { Random } from './random.ts';
import { Scheduler } from './scheduler.ts';

const BULK_BYTES = 1_000;
const UNTIL_US = 100_000_000;

/** Returns a message of the given size that is identified by `number`. */
function message(number: number, bytes = BULK_BYTES): PeerMessage {
  const body = new Uint8Array(bytes);
  return { type: 'request', unit: 1, kind: 1, epoch: 1, ref: number, body };
}

function start(loss?: number) {
  const scheduler = new Scheduler(new Random(1, 'order'));
  const arrived: { number: number; atUs: number }[] = [];
  let broken = 0;
  const network = new Network({
    scheduler,
    random: new Random(1, 'network'),
    link: () => ({ delayUs: 500, jitterUs: 100, ...(loss !== undefined && { loss }) }),
    deliver: (_from, _to, frame) => {
      for (const one of frame) {
        const number = 'ref' in one ? one.ref : -1;
        arrived.push({ number, atUs: scheduler.nowUs });
      }
    },
    isUp: () => true,
    broken: () => {
      broken += 1;
    },
  });
  return {
    scheduler,
    network,
    numbers: () => arrived.map(({ number }) => number),
    times: () => arrived.map(({ atUs }) => atUs),
    brokenTimes: () => broken,
    set: (faults: Partial<typeof HEALTHY_LINK>) =>
      network.setFaults(1, 2, { ...HEALTHY_LINK, ...faults }),
    send: (from: number, to: number, lane: Lane = 'bulk', bytes?: number) => {
      for (let number = from; number < to; number += 1) {
        network.send(1, 2, lane, [message(number, bytes)]);
      }
    },
    /** Sends `count` messages, one per millisecond. */
    sendSteadily: (count: number) => {
      for (let number = 0; number < count; number += 1) {
        scheduler.after(number * 1_000, 'send', () =>
          network.send(1, 2, 'bulk', [message(number)]),
        );
      }
    },
    runAll: () => scheduler.run(UNTIL_US),
  };
}

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i);

describe('a link', () => {
  it('that is healthy delivers everything in order, after its delay and jitter', () => {
    const link = start();
    link.sendSteadily(50);
    link.runAll();
    expect(link.numbers()).toEqual(upTo(50));
    link.times().forEach((atUs, i) => {
      expect(atUs - i * 1_000).toBeGreaterThanOrEqual(500);
      expect(atUs - i * 1_000).toBeLessThanOrEqual(600);
    });
  });

  it('delivers frames that were sent at the same time in order', () => {
    const link = start();
    link.send(0, 200);
    link.runAll();
    expect(link.numbers()).toEqual(upTo(200));
  });

  it('that is cut loses what is sent and what was on its way, one way only', () => {
    const link = start();
    link.send(0, 2);
    link.set({ cut: true });
    link.send(2, 4);
    link.scheduler.run(10_000);
    link.set({});
    link.send(4, 6);
    link.runAll();
    expect(link.numbers()).toEqual([4, 5]);
    expect(link.network.counts(1, 2).cut).toBe(4);
    expect(link.network.faults(2, 1).cut).toBe(false);
  });

  it('that is delayed keeps the order in spite of jitter', () => {
    const link = start();
    link.set({ delayUs: 20_000, jitterUs: 10_000 });
    link.sendSteadily(100);
    link.runAll();
    expect(link.numbers()).toEqual(upTo(100));
    expect(link.times()[0]).toBeGreaterThanOrEqual(20_500);
    expect(link.network.counts(1, 2).delayed).toBe(100);
  });

  it('that loses packets still delivers everything, late, and later frames of the stream wait', () => {
    const link = start();
    link.set({ loss: 0.1 });
    link.sendSteadily(300);
    link.network.send(1, 2, 'control', [message(999, 10)]);
    link.runAll();
    expect(link.numbers().filter((number) => number !== 999)).toEqual(upTo(300));
    const late = link.times().filter((atUs, i) => atUs - i * 1_000 > 1_500).length;
    expect(late).toBeGreaterThan(10);
    expect(link.network.counts(1, 2).resent).toBeGreaterThan(10);
    expect(link.brokenTimes()).toBe(0);
  });

  it('that loses nearly all breaks its connection', () => {
    const link = start();
    link.set({ loss: 0.9 });
    link.send(0, 30);
    link.runAll();
    expect(link.brokenTimes()).toBeGreaterThan(5);
    expect(link.numbers().length).toBeLessThan(30);
  });

  it('loses packets at the base rate between its zones', () => {
    const link = start(0.1);
    link.sendSteadily(300);
    link.runAll();
    expect(link.network.counts(1, 2).resent).toBeGreaterThan(10);
  });

  it('that duplicates delivers some frames twice, and each once on time', () => {
    const link = start();
    link.set({ duplicate: 0.5 });
    link.sendSteadily(100);
    link.runAll();
    const { duplicated } = link.network.counts(1, 2);
    expect(duplicated).toBeGreaterThan(20);
    expect(link.numbers()).toHaveLength(100 + duplicated);
    expect(new Set(link.numbers()).size).toBe(100);
  });

  it('that reorders lets some be overtaken, and loses none', () => {
    const link = start();
    link.set({ reorder: 0.3 });
    link.sendSteadily(100);
    link.runAll();
    expect(link.numbers()).not.toEqual(upTo(100));
    expect(link.numbers().toSorted((a, b) => a - b)).toEqual(upTo(100));
    expect(link.network.counts(1, 2).reordered).toBeGreaterThan(10);
  });

  it('that is clogged holds everything, and delivers it at once and in order afterwards', () => {
    const link = start();
    link.set({ clogged: true });
    link.sendSteadily(50);
    link.scheduler.run(80_000);
    expect(link.numbers()).toEqual([]);
    link.set({});
    link.runAll();
    expect(link.numbers()).toEqual(upTo(50));
    expect(link.times().at(-1)! - 80_000).toBeLessThan(1_000);
  });

  it('that is clogged holds no more than a queue of server/node, and drops the oldest', () => {
    const link = start();
    link.set({ clogged: true });
    link.send(0, 40, 'control', 100_000);
    link.set({});
    link.runAll();
    expect(link.network.counts(1, 2).dropped).toBeGreaterThan(25);
    expect(link.numbers().at(-1)).toBe(39);
  });

  it('of low bandwidth transmits one frame at a time on each peer stream', () => {
    const link = start();
    // With the head each takes 1,040 bytes, which is some 10 ms.
    link.set({ bytesPerMs: 104 });
    link.send(0, 10);
    link.network.send(1, 2, 'control', [message(99, 64)]);
    link.runAll();
    expect(link.numbers()).toEqual([99, ...upTo(10)]);
    expect(link.times()[0]).toBeLessThan(2_000);
    expect(link.times()[10]).toBeGreaterThanOrEqual(100_000);
    expect(link.times()[10]).toBeLessThan(102_000);
    expect(link.network.counts(1, 2).queued).toBe(9);
  });

  it('that gets its bandwidth back releases the queued frames in order', () => {
    const link = start();
    link.set({ bytesPerMs: 1 });
    link.send(0, 10);
    link.scheduler.run(1_500_000);
    expect(link.numbers()).toEqual([0]);
    link.set({});
    link.send(10, 12);
    link.scheduler.run(1_503_000);
    expect(link.numbers()).toEqual(upTo(12));
    link.runAll();
    expect(link.numbers()).toHaveLength(12);
  });

  it('delivers a prefix of what a process had sent when it ended, and nothing to an ended one', () => {
    const counts = new Set<number>();
    const link = start();
    for (let run = 0; run < 20; run += 1) {
      const before = link.numbers().length;
      for (let number = 0; number < 10; number += 1) {
        link.scheduler.after(number * 40, 'send', () => link.send(number, number + 1));
      }
      link.scheduler.run(link.scheduler.nowUs + 450);
      link.network.processEnded(1);
      link.scheduler.run(link.scheduler.nowUs + 10_000);
      const numbers = link.numbers().slice(before);
      expect(numbers).toEqual(upTo(numbers.length));
      counts.add(numbers.length);
    }
    expect(counts.size).toBeGreaterThan(3);
    const before = link.numbers().length;
    link.send(0, 5);
    link.network.processEnded(2);
    link.runAll();
    expect(link.numbers()).toHaveLength(before);
  });
});
