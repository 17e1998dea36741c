import { describe, expect, it } from 'vitest';
import { ARBITER_ALONE_MS } from '../../server/core/limits.ts';
import type { Drill } from '../drills/drill.ts';
import { criteriaFor } from '../drills/drill.ts';
import {
  arbiterCityCutOff,
  arbiterFarCityLost,
  cityCutOff,
  promotion,
} from '../drills/promotion.ts';
import { SMALL_PLANS } from '../plan/draw.ts';
import { parsePlan } from '../plan/parse.ts';
import type { RunPlan } from '../plan/plan.ts';
import { jsonOf } from '../report/json.ts';
import { headerOf } from '../report/page/header.ts';
import { lossSection } from '../report/page/proofs.ts';
import { type RunReport, reportOf } from '../report/report.ts';
import { loadRun, saveRun } from '../report/saved.ts';
import { reportText } from '../report/terminal.ts';
import { runPlan } from '../run/run-plan.ts';
import { USUAL_ROLES } from '../testing/plan.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;

function run(drill: Drill, durationMs: number, more: Partial<RunPlan> = {}): RunReport {
  const { name, topology, weights, survives, arbiter } = drill;
  const plan = parsePlan({
    ...{ drill: name, seed: 1, topology, weights, units: 3, durationMs },
    ...(arbiter && { survives, arbiter }),
    load: { ...drill.load, accounts: 100, perSecond: 300, twoPhase: 0, wideChains: 0 },
    faults: drill.faults(durationMs, USUAL_ROLES),
    ...more,
  });
  return reportOf(runPlan(plan), { ...criteriaFor(drill, plan), again: '' });
}

function failed({ checks }: RunReport): string[] {
  return checks.filter(({ pass }) => !pass).map(({ check }) => check);
}

it.each(['promotions', 'splits'] as const)(`a small run of %s holds (seed ${seed})`, (mode) => {
  const plan = parsePlan(JSON.parse(JSON.stringify(SMALL_PLANS[mode](seed))));
  expect(runPlan(plan).findings).toEqual([]);
});

describe('a promotion after a slow link', () => {
  const what = {
    kind: 'delay',
    from: { zone: 'hz1' },
    to: { city: 'sh' },
    ms: 150,
    jitterMs: 0,
  } as const;
  const faults = [{ atMs: 0, forMs: null, what }, ...promotion.faults(2_100, USUAL_ROLES)];

  it('loses more than the bound allows, and programs book it again', () => {
    const report = run(promotion, 2_100, { faults });
    expect(failed(report)).toEqual(['recovery point']);
    const { rpoMs, lost, refusedAgain } = report.record.cities!;
    expect(rpoMs).toBeGreaterThan(100);
    // Few accounts have a limit, which may refuse a transfer in another order.
    expect(refusedAgain).toBeLessThan(lost / 4);
  });

  it('loses nothing under survive city', () => {
    const report = run(promotion, 2_100, { faults, survives: 'city' });
    expect(failed(report)).toEqual([]);
    expect(report.record.coverage).toMatchObject({ 'promoted without loss': 1 });
    expect(report.record.cities).toMatchObject({ lost: 0, rpoMs: 0 });
  });
});

it('counts the wait for the arbiter as recovery time, although reads go on', () => {
  const report = run(arbiterFarCityLost, 4_500);
  expect(failed(report)).toEqual([]);
  expect(report.metrics.rtoMs).toBeGreaterThan(ARBITER_ALONE_MS);
});

describe('a city that was only cut off', () => {
  it('keeps booking alongside its successor until the link returns, and every report says so', () => {
    const report = run(cityCutOff, 3_000);
    expect(failed(report)).toEqual([]);
    const { lost, rpoMs, twoBanksMs } = report.record.cities!;
    expect(twoBanksMs).toBeGreaterThan(500);
    expect(jsonOf(report)).toMatchObject({
      rpo_ms: rpoMs,
      promotion: { lost, two_banks_ms: twoBanksMs },
    });
    for (const text of [reportText(report), lossSection(report)])
      expect(text).toMatch(new RegExp(`RPO.*${lost} acknowledged.*RTO.*2, for`, 's'));
    expect(headerOf(report)).toMatch(new RegExp(`RPO.*${lost} acknowledged.*RTO.*\\d ms`));
    const { record, criteria } = loadRun(saveRun(report.record, report));
    expect(jsonOf(reportOf(record, criteria))).toEqual(jsonOf(report));
  });

  it('ends within a second of a promotion that accepts loss, since it reads the arbiter', () => {
    const [cut] = arbiterCityCutOff.faults(6_000, USUAL_ROLES);
    const promote = {
      atMs: 2_600,
      forMs: null,
      what: { kind: 'promote', acceptLoss: true },
    } as const;
    const faults = [{ ...cut!, atMs: 100, forMs: null }, promote];
    const { findings, cities } = run(arbiterCityCutOff, 5_000, { faults }).record;
    expect(findings).toEqual([]);
    expect(cities!.lost).toBeGreaterThan(0);
    expect(cities!.twoBanksMs).toBeLessThan(1_200);
  });
});
