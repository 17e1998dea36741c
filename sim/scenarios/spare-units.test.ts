import { expect, it } from 'vitest';
import { grow } from '../drills/grow.ts';
import { promotion } from '../drills/promotion.ts';
import { Outcome } from '../load/request-log.ts';
import { parsePlan } from '../plan/parse.ts';
import type { TimedFault } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';
import { runPlan } from '../run/run-plan.ts';
import { USUAL_ROLES } from '../testing/plan.ts';
import { World } from '../world/world.ts';

function run(
  drill: string,
  durationMs: number,
  spareRests: number,
  faults: readonly TimedFault[],
): RunRecord {
  const load = { ...grow.load, accounts: 30, perSecond: 80, twoPhase: 0, spareRests };
  const cluster = { topology: '1-1-1', weights: '1:1:0', units: 2, spareUnits: 1 };
  return runPlan(parsePlan({ drill, seed: 1, ...cluster, durationMs, load, faults }));
}

it('a spare unit that was idle through a horizon, a repair and a promotion takes load', () => {
  const { findings, faults, requests, cities } = run('rest', 10_000, 0.9, [
    { atMs: 0, forMs: null, what: { kind: 'archive', ageMs: 0 } },
    { atMs: 1_500, forMs: 100, what: { kind: 'wipe', at: { server: 1 } } },
    ...promotion
      .faults(2_100, USUAL_ROLES)
      .map((fault) => ({ ...fault, atMs: fault.atMs + 6_000 })),
  ]);
  expect([findings, faults.filter(({ bit }) => !bit)]).toEqual([[], []]);
  const booked = requests.dueMs.filter(
    (_, row) => requests.unit[row] === 2 && requests.outcome[row] === Outcome.ok,
  );
  expect(booked.length).toBeGreaterThan(10);
  expect(booked[0]).toBeGreaterThan(cities!.promotedMs!);
});

it('the drill of growth notices if servers join before the units are placed', () => {
  const { findings } = run(
    grow.name,
    6_000,
    0.5,
    grow.faults(6_000, { ...USUAL_ROLES, leading: 'hz2' }).slice(1),
  );
  expect(findings.map(({ text }) => text)).toContain('unit 1 was copied to server 4');
});

it('a founder with other spare units than the rest ends', () => {
  const { topology } = new World({ seed: 1, units: 2 });
  const serverOf = (id: number) => (id === 3 ? { topology } : {});
  const world = new World({ seed: 1, units: 2, spareUnits: 1, serverOf });
  world.start();
  expect(() => world.scheduler.run(5_000_000)).toThrow(
    "topology_differs: the cluster was made with spareUnits 1, but this server's configuration says 0",
  );
});
