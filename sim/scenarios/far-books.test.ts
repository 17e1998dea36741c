import { describe, expect, it } from 'vitest';
import { brokenChannels } from '../../ledger/promotion/halves.ts';
import { findCut } from '../../server/core/promotion/cut.ts';
import { loadSurvivor } from '../../server/core/promotion/survivor.ts';
import { contention } from '../drills/contention.ts';
import { startLoad } from '../load/load.ts';
import type { LoadPlan } from '../plan/plan.ts';
import { World } from '../world/world.ts';

const FAR = 3;
const MS = 1_000;
const MIXED: LoadPlan = {
  perSecond: 1_000,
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

function bank(seed: number, load: LoadPlan) {
  const world = new World({
    seed,
    units: 4,
    moreLedgers: [{ ledger: 840, currency: 'USD', scale: 2 }],
  });
  world.start();
  const plan = { drill: 'scenario', seed, topology: '1-1-1', weights: '1:1:0', units: 4 } as const;
  const running = startLoad(world, { ...plan, durationMs: 60_000, load, faults: [] });
  const runMs = (ms: number) => world.scheduler.run(world.scheduler.nowUs + ms * MS);
  const far = world.host(FAR);
  const survivor = () => loadSurvivor(FAR, far.readLog(), (unit) => far.books.get(unit)!);
  const seal = () => world.host(2).serve((gateway) => gateway.trialBalance(0, () => {}));
  runMs(1_000);
  return { world, running, far, runMs, survivor, seal };
}

describe.each([
  ['a mixed load', MIXED],
  ['a contended load', { ...contention.load, perSecond: 300 }],
])('the files of the far server under %s', (_, load) => {
  it('have a cut at every moment, though the ends of the logs have halves', () => {
    const { world, far, runMs, survivor, seal } = bank(1, load);
    world.network.delay(1, FAR, 60 * MS);
    let [cutOff, halves] = [0, 0];
    for (let look = 0; look < 12; look += 1) {
      if (look % 3 === 0) seal();
      runMs(97);
      expect(far.server!.promotability.state).toBe('promotable');
      const found = survivor();
      const cut = findCut(found);
      expect(cut).toMatchObject({ isLossless: false, missingLedgers: [] });
      cutOff += cut.units.reduce((sum, unit) => sum + unit.entriesCutOff, 0);
      for (const unit of found.units) while (unit.next !== null) unit.applyNext();
      halves += brokenChannels(found.units.map(({ machine }) => machine)).length;
    }
    expect(cutOff).toBeGreaterThan(0);
    expect(halves).toBeGreaterThan(0);
  });

  it('lose no entry under survive city', () => {
    const { world, far, runMs, survivor, seal } = bank(2, load);
    const change = { change: 'survive', survives: 'city' } as const;
    world.host(1).server!.changes.changeLayout({ id: '1', change, isTrial: false }, () => {});
    runMs(1_000);
    world.network.delay(1, FAR, 60 * MS);
    for (let look = 0; look < 12; look += 1) {
      if (look % 3 === 0) seal();
      runMs(97);
      expect(far.server!.promotability).toEqual({ state: 'promotable', lossMs: 0 });
      const { isLossless, units } = findCut(survivor());
      expect(isLossless).toBe(true);
      expect(units.map(({ entriesCutOff }) => entriesCutOff)).toEqual([0, 0, 0, 0]);
    }
  });
});

it('keeps its books back for as long as one leader is not heard, and says how much is at stake', () => {
  const { world, far, runMs, survivor } = bank(3, MIXED);
  expect(world.host(1).server!.promotability).toEqual({ state: 'near' });
  expect(far.server!.promotability).toMatchObject({ state: 'promotable' });
  const lossMs = () => (far.server!.promotability as { lossMs: number }).lossMs;
  expect(lossMs()).toBeLessThan(50);
  world.network.cut(1, FAR);
  runMs(3_000);
  expect(lossMs()).toBeGreaterThanOrEqual(3_000);
  expect(findCut(survivor()).units.some(({ entriesCutOff }) => entriesCutOff > 0)).toBe(true);
});

it('brings its books up to date without any other server, once the logs fit together', () => {
  const { world, running, far, runMs } = bank(4, MIXED);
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
