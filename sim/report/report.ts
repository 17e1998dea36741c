import type { Bounds } from '../drills/drill.ts';
import type { RunRecord } from '../run/record.ts';
import { type Budget, budgetOf } from './budget.ts';
import { marksOf, type RunMarks } from './marks.ts';
import { lookAt, type Metrics, metricsOf } from './metrics.ts';
import { type Check, checksOf } from './verdict.ts';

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
}

export function reportOf(record: RunRecord, judged: Judged): Report {
  const seen = lookAt(record);
  const metrics = metricsOf(seen);
  const marks = marksOf(seen);
  const checks = checksOf(record, metrics, marks.run, judged.bounds);
  return {
    ...judged,
    record,
    metrics,
    marks,
    budget: budgetOf(seen),
    checks,
    verdict: checks.every(({ pass }) => pass) ? 'pass' : 'fail',
  };
}
