import crypto, { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { performance as hooks } from 'node:perf_hooks';
import { setTimeout as wait } from 'node:timers';
import { describe, expect, it } from 'vitest';
import { withEntropy, withoutEntropy } from './no-entropy.ts';
import { World } from './world.ts';

const SOURCES: readonly [string, () => unknown][] = [
  ['Date.now', () => Date.now()],
  ['Date', () => new Date()],
  ['Date', () => Date()],
  ['performance.now', () => performance.now()],
  ['performance.now', () => hooks.now()],
  ['process.hrtime', () => process.hrtime()],
  ['process.hrtime.bigint', () => process.hrtime.bigint()],
  ['process.uptime', () => process.uptime()],
  ['process.nextTick', () => process.nextTick(() => {})],
  ['Math.random', () => Math.random()],
  ['crypto.randomBytes', () => randomBytes(4)],
  ['crypto.randomInt', () => randomInt(4)],
  ['crypto.randomUUID', () => randomUUID()],
  ['crypto.randomUUID', () => globalThis.crypto.randomUUID()],
  ['crypto.getRandomValues', () => globalThis.crypto.getRandomValues(new Uint8Array(4))],
  ['crypto.randomFillSync', () => crypto.randomFillSync(new Uint8Array(4))],
  ['setTimeout', () => setTimeout(() => {}, 1)],
  ['timers.setTimeout', () => wait(() => {}, 1)],
  ['setInterval', () => setInterval(() => {}, 1)],
  ['setImmediate', () => setImmediate(() => {})],
  ['queueMicrotask', () => queueMicrotask(() => {})],
  ['fetch', () => fetch('http://127.0.0.1:1')],
];

describe('simulated code', () => {
  it.each(SOURCES)('that calls %s throws an error that names it', (name, reach) => {
    expect(() => withoutEntropy(reach)).toThrow(`simulated code has called ${name},`);
  });

  it('restores the globals, also when it throws', () => {
    const all = () => [Date, setTimeout, Math.random, process.hrtime, randomUUID, fetch];
    const before = all();
    expect(() =>
      withoutEntropy(() => {
        throw new Error('broken');
      }),
    ).toThrow('broken');
    expect(all().map((one, i) => one === before[i])).toEqual(before.map(() => true));
    expect(Object.hasOwn(performance, 'now')).toBe(false);
    expect(new Date()).toBeInstanceOf(Date);
  });

  it('may lift the ban temporarily, for observers', () => {
    withoutEntropy(() => {
      expect(withEntropy(() => Date.now())).toBeGreaterThan(0);
      expect(withEntropy(() => new Date(5)).getTime()).toBe(5);
      expect(() => Date.now()).toThrow('Date.now');
      withEntropy(() => {
        expect(() => withoutEntropy(() => Math.random())).toThrow('Math.random');
        expect(Math.random()).toBeLessThan(1);
      });
      expect(() => Math.random()).toThrow('Math.random');
    });
  });

  it('of a whole server uses no source of nondeterminism', () => {
    const world = new World({ seed: 3, units: 2 });
    withoutEntropy(() => {
      world.start();
      world.scheduler.run(2_000_000);
      world.kill(1);
      world.restart(1);
      world.scheduler.run(3_000_000);
    });
    expect(world.hosts.some(({ server }) => server!.units[0]!.group.serving)).toBe(true);
  });

  it('that hides a clock in a server is found', () => {
    const world = new World({ seed: 3, units: 1, log: () => void Date.now() });
    world.start();
    expect(() => withoutEntropy(() => world.scheduler.run(2_000_000))).toThrow('Date.now');
  });
});
