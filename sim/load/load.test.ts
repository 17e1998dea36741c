import { describe, expect, it } from 'vitest';
import type { LoadPlan, RunPlan } from '../plan/plan.ts';
import { World } from '../world/world.ts';
import { type RunningLoad, startLoad } from './load.ts';
import { Outcome } from './request-log.ts';

const LOAD: LoadPlan = {
  perSecond: 1_000,
  accounts: 200,
  popularity: 'uniform',
  crossings: 0.1,
  twoPhase: 0,
  chains: 0,
  reads: 0,
  repeats: 0,
  shape: 'steady',
};

function planOf(load: Partial<LoadPlan>, durationMs = 400): RunPlan {
  return {
    drill: 'test',
    seed: 1,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 4,
    durationMs,
    load: { ...LOAD, ...load },
    faults: [],
  };
}

function finished(world: World, load: RunningLoad, seconds = 5): void {
  load.stop();
  const { scheduler } = world;
  scheduler.run(scheduler.nowUs + seconds * 1_000_000, () => load.idle);
}

describe('an open-loop load', () => {
  it('sends about as many requests as it should, of all kinds, and all are answered', () => {
    const plan = planOf({ twoPhase: 0.2, chains: 0.1, reads: 0.1, repeats: 0.1 });
    const world = worldOf(plan);
    const load = startLoad(world, plan);
    world.scheduler.run(load.startUs + plan.durationMs * 1_000);
    finished(world, load);
    const { count, outcome, answeredMs, dueMs, unit, zone, retries } = load.log;
    expect(count).toBeGreaterThan(320);
    expect(count).toBeLessThan(480);
    expect(load.idle).toBe(true);
    for (let row = 0; row < count; row += 1) {
      expect([Outcome.ok, Outcome.refused]).toContain(outcome[row]);
      expect(answeredMs[row]).toBeGreaterThan(dueMs[row]!);
      expect(retries[row]).toBe(0);
    }
    expect(new Set(unit)).toEqual(new Set([1, 2, 3, 4]));
    expect(new Set(zone)).toEqual(new Set([0, 1, 2]));
    expect(new Set(load.requests.kind.slice(0, count))).toEqual(new Set([0, 1, 2, 3, 4, 5, 6]));
    const reads = load.requests.transfers.slice(0, count).filter((transfers) => transfers === 0);
    expect(load.readResults).toHaveLength(reads.length);
    expect(load.readResults.every(({ accounts }) => accounts.length === 1)).toBe(true);
    expect(load.readResults.some(({ accounts }) => accounts[0]!.transfers?.length)).toBe(true);
  });

  it('goes on through other zones with the same ids when a zone is lost', () => {
    const plan = planOf({ reads: 0.2, chains: 0.2 });
    const world = worldOf(plan);
    const load = startLoad(world, plan);
    const { scheduler } = world;
    scheduler.run(load.startUs + 200_000);
    // The server falls silent before it dies, so that there is something unanswered.
    for (const peer of [2, 3]) world.network.cut(1, peer);
    scheduler.run(load.startUs + 250_000);
    world.kill(1);
    scheduler.run(load.startUs + 400_000);
    finished(world, load);
    const { outcome, retries, sentAgainMs, zone } = load.log;
    expect(load.idle).toBe(true);
    expect([...outcome].filter((how) => how === Outcome.failed)).toEqual([]);
    const again = [...zone].filter((_, row) => retries[row]! > 0);
    expect(again.length).toBeGreaterThan(0);
    expect(new Set(again)).toEqual(new Set([0]));
    const times = sentAgainMs.filter((ms) => !Number.isNaN(ms));
    expect(times).toHaveLength(again.length);
    expect(Math.min(...times)).toBeGreaterThanOrEqual(250);
  });

  it('leaves a paused server when it has answered no ping for 1 s', () => {
    const plan = planOf({ perSecond: 100 }, 200);
    const world = worldOf(plan);
    const load = startLoad(world, plan);
    const { scheduler } = world;
    scheduler.run(load.startUs + 100_000);
    // The server is in the remote zone, which leads nothing, so only its own clients are met.
    world.host(3).pause();
    scheduler.run(load.startUs + 200_000);
    finished(world, load);
    const { count, answeredMs, dueMs, zone, retries, outcome } = load.log;
    const rows = Array.from({ length: count }, (_, row) => row);
    const waited = rows.filter((row) => answeredMs[row]! - dueMs[row]! > 1_000);
    expect(waited.length).toBeGreaterThan(2);
    for (const row of waited) {
      expect(zone[row]).toBe(2);
      expect(answeredMs[row]! - dueMs[row]!).toBeGreaterThan(900);
      expect(answeredMs[row]! - dueMs[row]!).toBeLessThan(1_700);
      expect(outcome[row]).not.toBe(Outcome.failed);
      expect(retries[row]).toBeGreaterThan(0);
    }
  });

  it('starts anew at the next server while the nearest one swallows connections', () => {
    const plan = planOf({ perSecond: 300, reads: 0.3 });
    const world = worldOf(plan);
    const load = startLoad(world, plan);
    const { scheduler } = world;
    scheduler.run(load.startUs + 100_000);
    const nearest = world.host(3);
    nearest.pause();
    nearest.swallowsConnections = true;
    scheduler.run(load.startUs + 400_000);
    finished(world, load);
    expect(load.idle).toBe(true);
    expect(nearest.counts.swallowed).toBeGreaterThan(2);
    const { count, answeredMs, dueMs, outcome } = load.log;
    for (let row = 0; row < count; row += 1) {
      expect(answeredMs[row]! - dueMs[row]!).toBeLessThan(1_200);
      expect(outcome[row]).not.toBe(Outcome.failed);
    }
  });

  it('gives up within a minute on a request that reached no server, and knows that it was not applied', () => {
    const plan = planOf({ perSecond: 100, reads: 0.3 }, 100);
    const world = worldOf(plan);
    const load = startLoad(world, plan);
    for (const server of [1, 2, 3]) world.kill(server);
    world.scheduler.run(load.startUs + 100_000);
    finished(world, load, 62);
    const { count, outcome, answeredMs, dueMs } = load.log;
    expect(load.idle).toBe(true);
    expect([...outcome.slice(0, count)]).toEqual(new Array(count).fill(Outcome.unapplied));
    for (let row = 0; row < count; row += 1) {
      expect(answeredMs[row]! - dueMs[row]!).toBeGreaterThan(59_000);
    }
  });

  it('is a function of the seed', () => {
    const hashOf = () => {
      const plan = planOf({ twoPhase: 0.2, chains: 0.1, reads: 0.1, repeats: 0.1 }, 100);
      const world = worldOf(plan);
      const load = startLoad(world, plan);
      world.scheduler.run(load.startUs + 100_000);
      return world.scheduler.runHash;
    };
    expect(hashOf()).toBe(hashOf());
  });
});

function worldOf(plan: RunPlan): World {
  const world = new World({ seed: plan.seed, units: plan.units });
  world.start();
  return world;
}
