import type { Bounds } from '../plan/bounds.ts';
import type { Plan } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';
import { adviceOf } from './advice.ts';
import { type Budget, budgetOf } from './budget.ts';
import { timeText } from './html/figure-text.ts';
import { marksOf, type RunMarks } from './marks.ts';
import { lookAt, type Metrics, metricsOf } from './metrics.ts';
import { type Check, checksOfAnyRun, checksOfBounds } from './verdict.ts';

/** A run is judged by these, besides what was seen of it. */
export interface Judged {
  readonly hypothesis: string;
  readonly bounds: Bounds;
  /** This command repeats the run. */
  readonly again: string;
}

/** The text, the JSON line and the page show nothing else. */
export interface Report extends Judged {
  readonly record: RunRecord;
  readonly metrics: Metrics;
  readonly marks: RunMarks;
  readonly budget: Budget;
  readonly checks: readonly Check[];
  readonly verdict: 'pass' | 'fail';
  /** The run had no bounds, so that a pass says nothing of availability. */
  readonly isSafetyOnly: boolean;
  /** What to change, if a bound was missed. */
  readonly advice: string | null;
}

export function judgedBy({ hypothesis, bounds = {} }: Plan, again: string): Judged {
  const usual =
    Object.keys(bounds).length > 0
      ? 'The cluster keeps the bounds of this plan.'
      : 'Whatever fails, the books stay safe.';
  return { hypothesis: hypothesis ?? usual, bounds, again };
}

/** A run without bounds gets this in place of a pass. */
export function safeText({ metrics }: Report): string {
  return `The books were safe. Availability was not judged, because the plan has no bounds. The longest outage lasted ${timeText(metrics.longestGapMs)}.`;
}

/** A pass must not be taken for one of availability, which a light or short run can't judge. */
export function unboundedText({ bounds }: Report): string {
  return bounds.availability === undefined ? ' Availability had no bound.' : '';
}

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
