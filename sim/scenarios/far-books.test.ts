import { expect, it } from 'vitest';
import { findCut } from '../../server/core/promotion/cut.ts';
import { loadSurvivor } from '../../server/core/promotion/survivor.ts';
import { startLoad } from '../load/load.ts';
import type { LoadPlan } from '../plan/plan.ts';
import { World } from '../world/world.ts';

const FAR = 3;
const MS = 1_000;
const MIXED: LoadPlan = {
  perSecond: 300,
  accounts: 200,
  popularity: 'uniform',
  shape: 'steady',
  crossings: 0.75,
  twoPhase: 0.2,
  chains: 0.2,
  wideChains: 0.5,
  reads: 0,
  repeats: 0.02,
  special: 0.05,
  newAccounts: 0.03,
  spread: 0.05,
};

function bank(seed: number) {
  const world = new World({ seed, units: 4 });
  world.start();
  const plan = { drill: 'scenario', seed, topology: '1-1-1', weights: '1:1:0', units: 4 } as const;
  const running = startLoad(world, { ...plan, durationMs: 60_000, load: MIXED, faults: [] });
  const runMs = (ms: number) => world.scheduler.run(world.scheduler.nowUs + ms * MS);
  const far = world.host(FAR);
  const survivor = () => loadSurvivor(FAR, far.readLog(), (unit) => far.books.get(unit)!);
  runMs(1_000);
  return { world, running, far, runMs, survivor };
}

it('the far server holds back its write-backs while one leader is silent, and reports how much a promotion would lose', () => {
  const { world, far, runMs, survivor } = bank(3);
  expect(world.host(1).server!.promotability).toEqual({ state: 'near' });
  expect(far.server!.promotability).toMatchObject({ state: 'promotable' });
  const lossMs = () => (far.server!.promotability as { lossMs: number }).lossMs;
  expect(lossMs()).toBeLessThan(50);
  world.network.cut(1, FAR);
  runMs(3_000);
  expect(lossMs()).toBeGreaterThanOrEqual(3_000);
  expect(findCut(survivor()).units.some(({ entriesCutOff }) => entriesCutOff > 0)).toBe(true);
});

it('the far server brings its books up to date without any other server, once the logs fit together', () => {
  const { world, running, far, runMs } = bank(4);
  running.stop();
  world.scheduler.run(world.scheduler.nowUs + 10_000 * MS, () => running.idle);
  runMs(100);
  const behind = () => far.server!.units.filter((unit) => unit.books.index() < unit.machine.index);
  expect(behind()).not.toEqual([]);
  world.kill(1);
  world.kill(2);
  runMs(2_000);
  expect(behind()).toEqual([]);
});
