import { describe, expect, it } from 'vitest';
import { HEALTHY_LINK } from '../../world/network.ts';
import { World } from '../../world/world.ts';
import type { Fault } from '../faults.ts';
import { faultLinks, serversOf } from '../targets.ts';
import type { ActiveFault } from './active.ts';
import { setHosts } from './hosts.ts';
import { setLinks } from './links.ts';

function start() {
  const world = new World({ seed: 1, units: 1 });
  const active = (...faults: Fault[]): void => {
    const all = faults.map((what): ActiveFault => {
      if ('from' in what) return { what, servers: [], links: faultLinks(world, what) };
      return { what, servers: 'at' in what ? serversOf(world, what.at) : [], links: [] };
    });
    setLinks(world, all);
    setHosts(world, all);
  };
  return { world, active, link: (from: number, to: number) => world.network.faults(from, to) };
}

const CITY = { from: { zone: 'hz1' }, to: { zone: 'hz2' } } as const;
const AT = { at: { server: 1 } } as const;

describe('faults that overlap at a link', () => {
  it('cut it until the last of them ends', () => {
    const { active, link } = start();
    const cut: Fault = { kind: 'cut', ...CITY };
    const both: Fault = { kind: 'half-open', from: { city: 'hz' }, to: { city: 'sh' } };
    active(cut, cut, both);
    active(cut, both);
    expect([link(1, 2).cut, link(2, 1).cut, link(1, 3).cut, link(3, 2).cut]).toEqual(
      new Array(4).fill(true),
    );
    active(both);
    expect([link(1, 2).cut, link(1, 3).cut]).toEqual([false, true]);
    active();
    expect(link(1, 3)).toEqual(HEALTHY_LINK);
  });

  it('add delays, combine probabilities independently, and apply the lowest bandwidth', () => {
    const { active, link } = start();
    active(
      { kind: 'delay', ...CITY, ms: 20, jitterMs: 5 },
      { kind: 'delay', ...CITY, ms: 10.5, jitterMs: 1, oneWay: true },
      { kind: 'loss', ...CITY, share: 0.5 },
      { kind: 'loss', ...CITY, share: 0.5 },
      { kind: 'duplicate', ...CITY, share: 0.1 },
      { kind: 'reorder', ...CITY, share: 0.2 },
      { kind: 'bandwidth', ...CITY, bytesPerMs: 50 },
      { kind: 'bandwidth', ...CITY, bytesPerMs: 500 },
      { kind: 'clog', ...CITY, oneWay: true },
    );
    expect(link(1, 2)).toMatchObject({
      delayUs: 30_500,
      jitterUs: 6_000,
      loss: 0.75,
      bytesPerMs: 50,
      clogged: true,
    });
    expect(link(2, 1)).toMatchObject({ delayUs: 20_000, jitterUs: 5_000, clogged: false });
    expect(link(2, 1).duplicate).toBeCloseTo(0.1);
    expect(link(2, 1).reorder).toBeCloseTo(0.2);
  });
});

describe('faults that overlap at a machine', () => {
  it('multiply its slowdowns, and add its clock errors', () => {
    const { world, active } = start();
    active(
      { kind: 'slow disk', ...AT, times: 3 },
      { kind: 'slow disk', at: { city: 'hz' }, times: 5 },
      { kind: 'slow books', ...AT, times: 2 },
      { kind: 'slow cpu', ...AT, times: 4 },
      { kind: 'slow cpu', ...AT, times: 4 },
      { kind: 'clock jump', ...AT, ms: 900 },
      { kind: 'clock jump', ...AT, ms: -300 },
      { kind: 'clock drift', ...AT, ppm: 100 },
      { kind: 'clock drift', ...AT, ppm: 50 },
    );
    const [one, two] = world.hosts;
    expect(one).toMatchObject({
      diskSlowness: 15,
      booksSlowness: 2,
      cpuSlowness: 16,
      clockOffsetMs: 600,
      driftPpm: 150,
    });
    expect(two).toMatchObject({ diskSlowness: 5, cpuSlowness: 1, clockOffsetMs: 0 });
    active();
    expect(one).toMatchObject({ diskSlowness: 1, booksSlowness: 1, cpuSlowness: 1, driftPpm: 0 });
  });

  it('keep it paused, and its disk stalled or full, until the last of them ends', () => {
    const { world, active } = start();
    const faults: Fault[] = [
      { kind: 'pause', ...AT },
      { kind: 'stalled disk', ...AT },
      { kind: 'full disk', ...AT },
      { kind: 'lying disk', ...AT },
    ];
    const { disk } = world.host(1);
    const state = () => [
      world.host(1).isPaused,
      disk.isStalled,
      disk.capacityBytes < Number.POSITIVE_INFINITY,
      disk.lies,
    ];
    active(...faults, ...faults);
    active(...faults);
    expect(state()).toEqual([true, true, true, true]);
    active();
    expect(state()).toEqual([false, false, false, false]);
  });
});

describe('a clock that drifts', () => {
  it('gives its server more or fewer ticks until the drift ends', () => {
    const { world, active } = start();
    const { scheduler } = world;
    world.start();
    const before = scheduler.nowUs;
    active({ kind: 'clock drift', ...AT, ppm: 500_000 });
    scheduler.run(before + 100_000);
    const ticks = [1, 2].map((id) => world.host(id).counts.ticks);
    // With ticks of 5 ms these are half as many again.
    expect(ticks[0]! - ticks[1]!).toBeGreaterThanOrEqual(9);
    active();
    scheduler.run(before + 200_000);
    const after = [1, 2].map((id) => world.host(id).counts.ticks);
    expect(after[0]! - ticks[0]! - (after[1]! - ticks[1]!)).toBeLessThanOrEqual(1);
  });
});
