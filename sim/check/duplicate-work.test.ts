import { expect, it } from 'vitest';
import { testPlan } from '../testing/plan.ts';
import type { CommittedLog } from './committed-log.ts';
import { workDoneOnce } from './duplicate-work.ts';
import { runToRecovery } from './settle.ts';
import { loadedRun } from './testing/settled-run.ts';
import type { SafetyWatch } from './watch.ts';

it('transfers are in the log as often as clients have sent them, and no more', () => {
  const run = loadedRun(testPlan({ repeats: 0.2 }));
  runToRecovery(run);
  const { findings, checked } = workDoneOnce.check(run);
  expect(findings).toEqual([]);
  expect(checked).toBeGreaterThan(50);

  const twice = (log: CommittedLog) => ({
    *commands() {
      yield* log.commands();
      yield* log.commands();
    },
  });
  const logs = new Map([...run.watch.logs].map(([unit, log]) => [unit, twice(log)]));
  const found = workDoneOnce.check({ ...run, watch: { logs } as unknown as SafetyWatch }).findings;
  expect(found.map(({ text }) => text)).toEqual([
    `transfers that clients sent ${checked} times were done ${2 * checked} times`,
  ]);
});

it('is skipped in runs whose faults make clients and servers retry', () => {
  const run = loadedRun(testPlan({}, 50));
  expect(
    [true, false].map((isCalm) => workDoneOnce.appliesTo?.({ ...run, isFaultFree: isCalm })),
  ).toEqual([true, false]);
});
