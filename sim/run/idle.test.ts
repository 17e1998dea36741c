import { expect, it } from 'vitest';
import { dayOnTwoZones } from '../drills/day-on-two-zones.ts';
import type { RunPlan } from '../plan/plan.ts';
import { reportOf } from '../report/report.ts';
import { USUAL_ROLES } from '../testing/plan.ts';
import { runPlan } from './run-plan.ts';

const DURATION_MS = 1_800_000;
const PLAN: RunPlan = {
  drill: dayOnTwoZones.name,
  seed: 1,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 2,
  durationMs: DURATION_MS,
  load: { ...dayOnTwoZones.load, perSecond: 0.02, accounts: 20 },
  faults: dayOnTwoZones.faults(DURATION_MS, USUAL_ROLES),
};

it('time in which nothing happens is skipped, and no server takes that for a stall or a wrong clock', () => {
  const record = runPlan(PLAN);
  expect(record.endedMs).toBeGreaterThanOrEqual(DURATION_MS);
  expect(record.requests.count).toBeGreaterThan(20);
  expect(record.log.filter(({ text }) => text.startsWith('unhealthy'))).toEqual([]);
  expect(record.coverage['leader changed']).toBeLessThan(5);
  const { checks } = reportOf(record, {
    hypothesis: '',
    bounds: { answeredWithin2s: 0.9, failBackMs: 60_000 },
    again: '',
  });
  expect(checks.filter(({ pass }) => !pass)).toEqual([]);
});
