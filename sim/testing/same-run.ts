import { startLoad } from '../load/load.ts';
import { FaultInjector } from '../plan/apply/injector.ts';
import type { LoadPlan, TimedFault } from '../plan/plan.ts';
import { withoutEntropy } from '../world/no-entropy.ts';
import { World } from '../world/world.ts';
import { testPlan } from './plan.ts';

const RUN_MS = 4_000;

/**
 * A mix of faults for the determinism test. The first keeps server 3 down until its peers have
 * compacted their logs, so that it needs a snapshot.
 */
const FAULTS: readonly TimedFault[] = [
  { atMs: 0, forMs: 2_600, what: { kind: 'crash', at: { server: 3 } } },
  {
    atMs: 100,
    forMs: 1_000,
    what: { kind: 'loss', from: { zone: 'hz1' }, to: { zone: 'hz2' }, share: 0.05 },
  },
  {
    atMs: 200,
    forMs: 600,
    what: { kind: 'reorder', from: { zone: 'hz1' }, to: { zone: 'hz2' }, share: 0.2 },
  },
  { atMs: 1_000, forMs: 200, what: { kind: 'pause', at: { rank: 0 } } },
  { atMs: 3_000, forMs: 200, what: { kind: 'crash', at: { leaderOf: 2 } } },
  { atMs: 1_500, forMs: 500, what: { kind: 'clock drift', at: { server: 1 }, ppm: 50_000 } },
];

const LOAD: LoadPlan = {
  perSecond: 100,
  accounts: 15,
  popularity: 'zipf',
  crossings: 0.5,
  twoPhase: 0.2,
  chains: 0.1,
  reads: 0.3,
  repeats: 0.1,
  shape: 'steady',
};

/**
 * Simulates a fixed run with faults, for the test that a seed always runs the same. Returns the run
 * hash, and counts that show that it had reads, snapshots and cross-unit transfers.
 */
export function sameRun(seed: number) {
  let copies = 0;
  const world = new World({
    seed,
    units: 2,
    server: { logKeepBytes: 2 << 10, segmentBytes: 32 << 10, residentTransfersMax: 8 },
    log: (_us, _server, _level, text) => {
      if (text.includes('books installed')) copies += 1;
    },
  });
  const { scheduler } = world;
  const planned = new FaultInjector(world, seed, FAULTS);
  const load = withoutEntropy(() => {
    world.start();
    const plan = { ...testPlan(LOAD, RUN_MS), drill: 'same run', seed, faults: FAULTS };
    const started = startLoad(world, plan);
    planned.schedule();
    scheduler.runMs(RUN_MS);
    return started;
  });
  const [, second] = world.hosts[0]!.server!.units;
  // The number of cross-unit attempts that unit 2 has sent to unit 1 and knows to be finished.
  const [crossings] = second!.machine.finishedThrough(1);
  return {
    runHash: scheduler.runHash,
    events: scheduler.eventsRun,
    answered: load.answered,
    reads: load.readResults.length,
    copies,
    crossings,
    idle: planned.records.filter(({ bit }) => !bit).map(({ text }) => text),
  };
}
