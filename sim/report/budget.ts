import type { RunRecord } from '../run/record.ts';
import { classOf, type FaultClass } from './fault-classes.ts';
import { incidentsOf } from './incidents.ts';
import type { RunAnalysis } from './metrics.ts';
import { sumWindows, WINDOW_MS } from './windows.ts';

/**
 * Error budget: a run's downtime against what availability targets allow, and what a year of such
 * faults would cost.
 */
export interface ErrorBudget {
  /**
   * Downtime of the whole cluster. One unit's outage counts in proportion: 1 s in one of 4 units is
   * 250 ms.
   */
  readonly downMs: number;
  readonly targets: readonly TargetSpent[];
  readonly year: readonly YearCost[];
  readonly yearTotal: YearCost | null;
}

/** How much of one availability target's error budget a run has used. */
export interface TargetSpent {
  readonly target: number;
  /** Downtime that the availability target allows over the length of the load. */
  readonly allowedMs: number;
  /** The run's downtime as a multiple of `allowedMs`. */
  readonly spent: number;
  readonly yearAllowedMs: number;
  /** The run's downtime as a fraction of a whole year's error budget. */
  readonly yearSpent: number;
}

/** The projected yearly downtime from one class of faults. */
export interface YearCost {
  readonly what: string;
  readonly rate: string;
  /** Number of incidents of this class in the run. 0 in the row that totals all classes. */
  readonly events: number;
  readonly downMsAnEvent: number;
  readonly downMsAYear: number;
  /** The projected downtime as a fraction of the yearly error budget, for each of `TARGETS`. */
  readonly spent: readonly number[];
}

/** The availability targets for which the error budget is shown. */
export const TARGETS = [0.9999, 0.99999] as const;
const YEAR_MS = 365.25 * 24 * 3_600_000;

/**
 * Computes a run's error budget. A failed 100 ms window of one unit counts as 100 ms divided by the
 * number of units. Downtime is attributed to the most recent incident.
 */
export function budgetOf({ record, pairs }: RunAnalysis): ErrorBudget {
  const { plan, loadEndedMs } = record;
  const downOf = (failed: number) => (failed * WINDOW_MS) / plan.units;
  const downMs = downOf(sumWindows(pairs.weighted, 0, Number.POSITIVE_INFINITY));
  const targets = TARGETS.map((target) => {
    const [allowedMs, yearAllowedMs] = [loadEndedMs, YEAR_MS].map((ms) => allowed(target, ms)) as [
      number,
      number,
    ];
    return {
      target,
      allowedMs,
      spent: downMs / (allowedMs || Number.NaN),
      yearAllowedMs,
      yearSpent: downMs / yearAllowedMs,
    };
  });
  const down = downByClass(record, (fromMs, toMs) =>
    downOf(sumWindows(pairs.weighted, fromMs, toMs)),
  );
  const year = [...down].map(([of, { events, downMs: ofClass }]) =>
    yearCost(of.name, of.rate, events, ofClass / events, of.perYear),
  );
  const total = year.reduce((sum, { downMsAYear }) => sum + downMsAYear, 0);
  const yearTotal = year.length < 2 ? null : yearCost('all of these', '', 0, total, 1);
  return { downMs, targets, year, yearTotal };
}

function allowed(target: number, ms: number): number {
  // Round, because 1 - 0.9999 is not exactly 0.0001 in floating point.
  return (ms * Math.round((1 - target) * 1e6)) / 1e6;
}

function yearCost(
  what: string,
  rate: string,
  events: number,
  downMsAnEvent: number,
  perYear: number,
): YearCost {
  const downMsAYear = downMsAnEvent * perYear;
  const spent = TARGETS.map((target) => downMsAYear / allowed(target, YEAR_MS));
  return { what, rate, events, downMsAnEvent, downMsAYear, spent };
}

function downByClass(record: RunRecord, down: (fromMs: number, toMs: number) => number) {
  const incidents = incidentsOf(record);
  const byClass = new Map<FaultClass, { events: number; downMs: number }>();
  incidents.forEach(({ atMs }, i) => {
    const nextMs = incidents[i + 1]?.atMs ?? Number.POSITIVE_INFINITY;
    const planned = record.plan.faults.filter((fault) => nearest(incidents, fault.atMs) === i);
    if (planned.length === 0) return;
    const of = classOf(planned.map(({ what }) => what));
    const sum = byClass.get(of) ?? { events: 0, downMs: 0 };
    byClass.set(of, { events: sum.events + 1, downMs: sum.downMs + down(atMs, nextMs) });
  });
  return byClass;
}

/**
 * Returns the index of the incident that starts closest to `plannedMs`. On real processes a fault
 * starts a little later than planned.
 */
function nearest(incidents: readonly { readonly atMs: number }[], plannedMs: number): number {
  let best = 0;
  incidents.forEach(({ atMs }, i) => {
    if (Math.abs(atMs - plannedMs) < Math.abs(incidents[best]!.atMs - plannedMs)) best = i;
  });
  return best;
}
