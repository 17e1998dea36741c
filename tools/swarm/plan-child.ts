import type { Plan } from '../../sim/plan/plan.ts';
import { judgedBy, reportOf } from '../../sim/report/report.ts';
import { runPlan } from '../../sim/run/run-plan.ts';

/** The outcome of a run. */
export interface PlanResult {
  readonly plan: Plan;
  /** The checks that failed. There are none if all is well. */
  readonly failed: readonly FailedCheck[];
  /** What to change, if a bound was missed. */
  readonly advice?: string | null;
  readonly simulatedMs: number;
  readonly requests: number;
  readonly coverage: Readonly<Record<string, number>>;
}

export interface FailedCheck {
  readonly check: string;
  readonly text: string;
}

// This process is a child of `drill swarm` and `drill all`. It gets one plan after the other, and
// answers each.
process.on('message', (plan: Plan) => process.send!(run(plan)));
// The process ends with its parent.
process.on('disconnect', () => process.exit());

function run(plan: Plan): PlanResult {
  try {
    const record = runPlan(plan);
    const { checks, advice } = reportOf(record, judgedBy(plan, ''));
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
