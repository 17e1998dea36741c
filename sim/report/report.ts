import type { Bounds } from '../plan/bounds.ts';
import type { Plan } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';
import { adviceOf } from './advice.ts';
import { type Budget, budgetOf } from './budget.ts';
import { timeText } from './html/figure-text.ts';
import { marksOf, type RunMarks } from './marks.ts';
import { lookAt, type Metrics, metricsOf } from './metrics.ts';
import { type Check, checksOfAnyRun, checksOfBounds } from './verdict.ts';

/** What a run is judged against: its hypothesis and bounds, with the command that repeats it. */
export interface Judged {
  readonly hypothesis: string;
  readonly bounds: Bounds;
  /** The command line that repeats the run. */
  readonly again: string;
}

/** Everything that the text, JSON and HTML reports of a run show. */
export interface Report extends Judged {
  readonly record: RunRecord;
  readonly metrics: Metrics;
  readonly marks: RunMarks;
  readonly budget: Budget;
  readonly checks: readonly Check[];
  readonly verdict: 'pass' | 'fail';
  /** Whether the run had no bounds, so that a pass says nothing about availability. */
  readonly isSafetyOnly: boolean;
  /** Advice on what to change in the cluster, or null if the run met all its bounds. */
  readonly advice: string | null;
}

export function judgedBy({ hypothesis, bounds = {} }: Plan, again: string): Judged {
  const usual =
    Object.keys(bounds).length > 0
      ? 'The cluster keeps the bounds of this plan.'
      : 'Whatever fails, the books stay safe.';
  return { hypothesis: hypothesis ?? usual, bounds, again };
}

/** Returns the summary that replaces "pass" for a run in which only safety was checked. */
export function safeText({ metrics }: Report): string {
  return `The books were safe. Availability was not judged, because the plan has no bounds. The longest outage lasted ${timeText(metrics.longestGapMs)}.`;
}

/**
 * Returns a warning to append to the verdict if availability had no bound, as in a light or short
 * run, else an empty string.
 */
export function unboundedText({ bounds }: Report): string {
  return bounds.availability === undefined ? ' Availability had no bound.' : '';
}

/** Computes a recorded run's metrics, checks and verdict. */
export function reportOf(record: RunRecord, judged: Judged): Report {
  const seen = lookAt(record);
  const metrics = metricsOf(seen);
  const marks = marksOf(seen);
  const bounded = checksOfBounds(record, metrics, marks.run, judged.bounds);
  const checks = [...bounded, ...checksOfAnyRun(record, metrics)];
  return {
    ...judged,
    record,
    metrics,
    marks,
    budget: budgetOf(seen),
    checks,
    verdict: checks.every(({ pass }) => pass) ? 'pass' : 'fail',
    isSafetyOnly: bounded.length === 0,
    advice: bounded.every(({ pass }) => pass) ? null : adviceOf(record, marks),
  };
}
