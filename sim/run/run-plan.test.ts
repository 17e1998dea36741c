import { describe, expect, it } from 'vitest';
import { loseZone } from '../drills/common.ts';
import { criteriaFor } from '../drills/drill.ts';
import { zoneLoss } from '../drills/zone-loss.ts';
import type { RunPlan } from '../plan/plan.ts';
import { reportOf } from '../report/report.ts';
import { USUAL_ROLES } from '../testing/plan.ts';
import { runPlan, stepPlan } from './run-plan.ts';

const DURATION_MS = 3_000;
/**
 * A candidacy within the city begins after 400 ms at most, and takes two round trips over the long
 * link.
 */
const ELECTED_MS_MAX = 600;
const PLAN: RunPlan = {
  drill: zoneLoss.name,
  seed: 5,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 2,
  durationMs: DURATION_MS,
  load: { ...zoneLoss.load, perSecond: 200, accounts: 200 },
  faults: zoneLoss.faults(DURATION_MS, USUAL_ROLES),
};

describe('a run of a plan', () => {
  const record = runPlan(PLAN);

  it('passes as the drill that it is a short form of', () => {
    const { bounds } = criteriaFor(zoneLoss, PLAN);
    const { checks } = reportOf(record, { hypothesis: '', bounds, again: '' });
    expect(checks.filter(({ pass }) => !pass)).toEqual([]);
  });

  it("lets the lost zone's clients wait for their keepalive timeout", () => {
    const { dueMs, answeredMs, count } = record.requests;
    const waits = Array.from({ length: count }, (_, row) => answeredMs[row]! - dueMs[row]!);
    expect(waits.reduce((a, b) => Math.max(a, b))).toBeGreaterThan(1_000);
  });

  it('fails if service resumes only when the run lifts a permanent fault', () => {
    const faults = ['hz1', 'hz2'].flatMap((zone) => loseZone(USUAL_ROLES, 200, null, zone));
    const lost = runPlan({ ...PLAN, durationMs: 1_000, faults });
    const { checks, metrics } = reportOf(lost, {
      hypothesis: '',
      bounds: { failed: 0 },
      again: '',
    });
    expect(checks.filter(({ pass }) => !pass)).toMatchObject([{ check: 'requests not served' }]);
    expect(metrics.rtoMs).toBeNull();
  });

  it('records who led when, from the start of the load on', () => {
    const lost = record.leaders.filter(({ server }) => server === 0);
    expect(record.leaders.filter(({ atMs }) => atMs === 0).map(({ unit }) => unit)).toEqual([1, 2]);
    expect(lost[0]?.atMs).toBeCloseTo(DURATION_MS / 3 + 1);
    for (const { unit, atMs } of lost) {
      const next = record.leaders.find((change) => change.unit === unit && change.atMs > atMs);
      expect(next?.server).toBeGreaterThan(0);
    }
  });

  it('has a new leader for each of many units about as soon as for few', () => {
    const [lostMs, units] = [100, 24];
    const load = { ...PLAN.load, perSecond: 50 };
    const faults = loseZone(USUAL_ROLES, lostMs, null);
    const { leaders } = runPlan({ ...PLAN, units, load, durationMs: 1_000, faults });
    const hit = leaders.filter(({ atMs, server }) => atMs === 0 && server === 1);
    expect(hit).toHaveLength(units / 2);
    for (const { unit } of hit) {
      const next = leaders.find((change) => change.unit === unit && change.server > 1);
      expect(next!.atMs - lostMs).toBeLessThan(ELECTED_MS_MAX);
    }
  });

  it('is the same in every detail when it is run again', () => {
    expect(runPlan(PLAN)).toEqual(record);
  });

  it('passes though clients use ids twice, with all checks made', () => {
    const load = { ...PLAN.load, crossings: 0.5, twoPhase: 0.2, idClashes: 0.2 };
    const clashing = runPlan({ ...PLAN, durationMs: 1_500, load });
    const { checks } = reportOf(clashing, { hypothesis: '', bounds: {}, again: '' });
    expect(checks.filter(({ pass }) => !pass)).toEqual([]);
    const notMade = Object.keys(record.checksMade).filter((name) => !(name in clashing.checksMade));
    expect(notMade).toEqual([]);
  });

  it('reports its progress, and can be aborted', () => {
    const run = stepPlan(PLAN);
    const phases: string[] = [];
    for (let step = run.next(); step.done !== true; step = run.next()) {
      phases.push(step.value.phase);
      if (step.value.atMs >= 2_000) break;
    }
    expect(phases).toEqual(['starting', 'under load', 'under load', 'under load']);
  });
});
