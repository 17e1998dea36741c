import { expect, it } from 'vitest';
import { testPlan } from '../../sim/testing/plan.ts';
import type { PlanResult } from './plan-child.ts';
import { summaryOf, summaryText } from './summary.ts';

const RESULT: PlanResult = {
  plan: { ...testPlan(), seed: 5 },
  failed: [],
  simulatedMs: 4_000,
  requests: 100,
  coverage: { 'leader changed': 3, 'books copied': 0 },
};

it('a swarm reports what failed, and how often each rare path was taken, even if never', () => {
  const failed = [{ check: 'money kept', text: 'unit 1' }];
  const other = {
    ...RESULT,
    plan: { ...testPlan(), seed: 6 },
    failed,
    coverage: { 'leader changed': 0, 'books copied': 0 },
  };
  const summary = summaryOf([RESULT, other], 5, 9);
  expect(summary).toMatchObject({
    from: 5,
    seeds: 2,
    failed: [{ seed: 6, check: 'money kept' }],
    simulated_seconds: 8,
    requests: 200,
    coverage: [
      { path: 'books copied', times: 0, seeds: 0 },
      { path: 'leader changed', times: 3, seeds: 1 },
    ],
  });
  expect(summaryText(summary)).toMatch(/books copied +0 +0/);
});

it('a seed whose faults had no effect has not failed, but is listed', () => {
  const idle = { ...RESULT, failed: [{ check: 'faults that took effect', text: '0' }] };
  const summary = summaryOf([RESULT, idle], 5, 9);
  expect(summary).toMatchObject({ failed: [], without_effect: [5] });
  expect(summaryText(summary)).toContain('0 failed, 1 without');
});
