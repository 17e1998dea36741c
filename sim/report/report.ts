import type { DrillBounds } from '../plan/bounds.ts';
import type { RunPlan } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';
import { adviceOf } from './advice.ts';
import { budgetOf, type ErrorBudget } from './budget.ts';
import { timeText } from './html/format.ts';
import { analyze, metricsOf, type RunMetrics } from './metrics.ts';
import { milestonesOf, type RunMilestones } from './milestones.ts';
import { checksOfAnyRun, checksOfBounds, recoversOnlyWhenFaultIsLifted } from './verdict.ts';
import type { VerdictRow } from './verdict-row.ts';

/** What a run is judged against: its hypothesis and bounds, with the command that repeats it. */
export interface RunCriteria {
  readonly hypothesis: string;
  readonly bounds: DrillBounds;
  /** The command line that repeats the run. */
  readonly again: string;
}

/** Everything that the text, JSON and HTML reports of a run show. */
export interface RunReport extends RunCriteria {
  readonly record: RunRecord;
  readonly metrics: RunMetrics;
  readonly marks: RunMilestones;
  readonly budget: ErrorBudget;
  readonly checks: readonly VerdictRow[];
  readonly verdict: 'pass' | 'fail';
  /** Whether the run had no bounds, so that a pass says nothing about availability. */
  readonly isSafetyOnly: boolean;
  /** Advice on what to change in the cluster, or null if the run met all its bounds. */
  readonly advice: string | null;
}

export function criteriaOf({ hypothesis, bounds = {} }: RunPlan, again: string): RunCriteria {
  const fallback =
    Object.keys(bounds).length > 0
      ? 'The cluster keeps the bounds of this plan.'
      : 'Whatever fails, the books stay safe.';
  return { hypothesis: hypothesis ?? fallback, bounds, again };
}

/** Returns the summary that replaces "pass" for a run in which only safety was checked. */
export function safeText({ metrics }: RunReport): string {
  return `The books were safe. Availability was not judged, because the plan has no bounds. The longest outage lasted ${timeText(metrics.longestGapMs)}.`;
}

/**
 * Returns a warning to append to the verdict if availability had no bound, as in a light or short
 * run, else an empty string.
 */
export function unboundedText({ bounds }: RunReport): string {
  return bounds.availability === undefined ? ' Availability had no bound.' : '';
}

/** Computes a recorded run's metrics, checks and verdict. */
export function reportOf(record: RunRecord, criteria: RunCriteria): RunReport {
  const analysis = analyze(record);
  const marks = milestonesOf(analysis);
  const neededFaultLifted = recoversOnlyWhenFaultIsLifted(record, marks.run, criteria.bounds);
  const metrics = { ...metricsOf(analysis), ...(neededFaultLifted && { rtoMs: null }) };
  const bounded = checksOfBounds(record, metrics, marks.run, criteria.bounds);
  const checks = [...bounded, ...checksOfAnyRun(record, metrics)];
  return {
    ...criteria,
    record,
    metrics,
    marks,
    budget: budgetOf(analysis),
    checks,
    verdict: checks.every(({ pass }) => pass) ? 'pass' : 'fail',
    isSafetyOnly: bounded.length === 0,
    advice: bounded.every(({ pass }) => pass)
      ? null
      : adviceOf(record, marks, metrics.longestGapMs),
  };
}
