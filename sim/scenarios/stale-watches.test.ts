import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Feed } from '../../server/core/feed/feed.ts';
import { StalenessMonitor } from '../../server/core/replication/staleness.ts';
import { EventDelivery } from '../check/event-delivery.ts';
import { converged } from '../check/settle.ts';
import { partialCut } from '../drills/partial-cut.ts';
import { runPlan } from '../run/run-plan.ts';
import { testPlan, USUAL_ROLES } from '../testing/plan.ts';
import { startedWorld } from '../testing/started-world.ts';
import type { World } from '../world/world.ts';

const POLL_MS = 100;
/** The server whose watcher the tests follow. Server 1 leads the unit that it watches. */
const FOLLOWER = 2;

/** Starts a cluster with its watchers, under a light load. */
function watchedWorld() {
  const { world, load, until, runMs } = startedWorld(1, 2);
  const delivery = new EventDelivery(world);
  const watcher = delivery.watchers.find(({ host }) => host.id === FOLLOWER)!;
  expect(world.host(1).server!.unit(watcher.unit)!.leads).toBe(true);
  /** Lets time pass, and returns the servers that the watcher has tried. */
  const watchMs = (ms: number): number[] => {
    const tried = new Set([watcher.host.id]);
    for (let left = ms; left > 0; left -= POLL_MS) {
      runMs(POLL_MS);
      delivery.poll();
      tried.add(watcher.host.id);
    }
    return [...tried];
  };
  const findings = (): string[] => {
    load.stop();
    until('all answered', () => load.isIdle);
    until('all books equal', () => converged(world));
    return delivery.check().findings.map(({ text }) => text);
  };
  load.start(20);
  watchMs(1_000);
  return { world, load, watcher, watchMs, findings };
}

/** Makes something keep the follower's replica of the unit behind. Returns how to undo it. */
type Stall = (world: World, unit: number) => () => void;

function cutting(...links: (readonly [from: number, to: number])[]): Stall {
  return ({ network }) => {
    for (const [from, to] of links) network.cut(from, to);
    return () => network.heal();
  };
}

const STALLS: Record<string, Stall> = {
  'the link to its leader is cut': cutting([1, FOLLOWER], [FOLLOWER, 1]),
  'it hears nothing from its leader': cutting([1, FOLLOWER]),
  'its leader hears nothing from it': cutting([FOLLOWER, 1]),
  'only heartbeats arrive': ({ network }) => {
    const send = network.send.bind(network);
    const spy = vi.spyOn(network, 'send').mockImplementation((from, to, lane, frame) => {
      if (to !== FOLLOWER || lane !== 'bulk') send(from, to, lane, frame);
    });
    return () => spy.mockRestore();
  },
  'its disk is full': (world) => {
    const { disk } = world.host(FOLLOWER);
    disk.capacityBytes = disk.list().reduce((sum, name) => sum + disk.size(name), 3 << 20);
    return () => {
      disk.capacityBytes = Number.POSITIVE_INFINITY;
    };
  },
  'it has paused applying': (world, unit) => {
    const replica = world.host(FOLLOWER).server!.unit(unit)!;
    replica.pauseApplying(true);
    return () => void replica.pauseApplying(false);
  },
};

describe('a watch', () => {
  it.each(Object.entries(STALLS))('leaves a replica if %s', (_, stall) => {
    const { world, watcher, watchMs, findings } = watchedWorld();
    const undo = stall(world, watcher.unit);
    watchMs(8_000);
    expect(watcher.host.id).not.toBe(FOLLOWER);
    const received = watcher.timestamps.length;
    watchMs(2_000);
    expect(watcher.timestamps.length).toBeGreaterThan(received);
    undo();
    expect(findings()).toEqual([]);
  });

  it('gets its events though the disk of its server stalls', () => {
    const { world, watchMs, findings } = watchedWorld();
    world.host(FOLLOWER).disk.stall();
    watchMs(10_000);
    world.host(FOLLOWER).disk.resume();
    expect(findings()).toEqual([]);
  });

  it('stays at its server through a failover, and while the unit is idle', () => {
    const { world, load, watchMs, findings } = watchedWorld();
    world.host(1).pause();
    expect(watchMs(7_000)).toEqual([FOLLOWER]);
    world.host(1).resume();
    load.stop();
    expect(watchMs(15_000)).toEqual([FOLLOWER]);
    expect(findings()).toEqual([]);
  });

  it('tries every server while the unit has no majority, and then stays with one', () => {
    const { world, watchMs, findings } = watchedWorld();
    for (const from of [1, 2, 3]) world.network.cut(from, (from % 3) + 1);
    expect(watchMs(20_000)).toHaveLength(3);
    world.network.heal();
    watchMs(4_000);
    expect(watchMs(7_000)).toHaveLength(1);
    expect(findings()).toEqual([]);
  });
});

describe('the check of watches', () => {
  it('passes in the drill partial-cut, where a server must end a watch', () => {
    const durationMs = 60_000;
    const plan = testPlan({ perSecond: 10 }, durationMs);
    const faults = partialCut.faults(durationMs, USUAL_ROLES);
    expect(runPlan({ ...plan, faults }).findings).toEqual([]);
  });

  it('finds a watch that its server never ends', () => {
    const spy = vi.spyOn(StalenessMonitor.prototype, 'isStale').mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    const { world, watchMs, findings } = watchedWorld();
    world.network.cut(1, FOLLOWER);
    watchMs(8_000);
    world.network.heal();
    expect(findings()).toContainEqual(expect.stringMatching(/has waited \d+ ms at server 2/));
  });

  it.each([
    ['lost', (timestamps: bigint[]) => timestamps.splice(1, 1)],
    ['doubled', (timestamps: bigint[]) => timestamps.splice(1, 0, timestamps[0]!)],
    ['out of order', (timestamps: bigint[]) => timestamps.reverse()],
  ])('finds an event that is %s', (_, change) => {
    const { watcher, findings } = watchedWorld();
    change(watcher.timestamps);
    expect(findings()).toEqual([expect.stringContaining('got event')]);
  });

  it('finds that the last events are missing', () => {
    const { watchMs, findings } = watchedWorld();
    const spy = vi.spyOn(Feed.prototype, 'hasMore', 'get').mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    watchMs(1_000);
    expect(findings()).toContainEqual(expect.stringMatching(/got \d+ of \d+ events/));
  });
});
