import type { RunPlan } from '../../sim/plan/plan.ts';
import { criteriaOf, reportOf } from '../../sim/report/report.ts';
import { runPlan } from '../../sim/run/run-plan.ts';

/** The outcome of simulating one plan, as a child process sends it to its parent. */
export interface PlanResult {
  readonly plan: RunPlan;
  /** The checks that failed. Empty if the run passed. */
  readonly failed: readonly FailedCheck[];
  /** Advice on what to change in the cluster, if the run missed a bound. */
  readonly advice?: string | null;
  readonly simulatedMs: number;
  readonly requests: number;
  readonly coverage: Readonly<Record<string, number>>;
}

export interface FailedCheck {
  readonly check: string;
  readonly text: string;
}

// This file is the child process of `drill swarm` and `drill all`. It receives one plan at a time,
// and replies with its result.
process.on('message', (plan: RunPlan) => process.send!(run(plan)));
// Exit with the parent.
process.on('disconnect', () => process.exit());

function run(plan: RunPlan): PlanResult {
  try {
    const record = runPlan(plan);
    const { checks, advice } = reportOf(record, criteriaOf(plan, ''));
    const failed = checks
      .filter(({ pass }) => !pass)
      .map(({ check, measured }) => ({ check, text: measured }));
    const { coverage, endedMs, requests } = record;
    return {
      plan,
      failed,
      advice,
      simulatedMs: Math.round(endedMs),
      requests: requests.count,
      coverage,
    };
  } catch (error) {
    const text = (error as Error).stack ?? String(error);
    const failed = [{ check: 'the run ends', text }];
    return { plan, failed, simulatedMs: 0, requests: 0, coverage: {} };
  }
}
