import type { RunRecord } from '../run/record.ts';
import { incidentsOf } from './incidents.ts';
import type { Seen } from './metrics.ts';
import { classOf, type FaultClass } from './rates.ts';
import { sumWindows, WINDOW_MS } from './windows.ts';

/**
 * A promise of availability allows so much, of which the run has used up a part, and a year of such
 * faults would too.
 */
export interface Budget {
  /** Each unit without a success counts for its share of the bank. */
  readonly downMs: number;
  readonly targets: readonly TargetSpent[];
  readonly year: readonly YearCost[];
  readonly yearTotal: YearCost | null;
}

export interface TargetSpent {
  readonly target: number;
  /** The promise allows so much in the time of the load, and it was spent so often. */
  readonly allowedMs: number;
  readonly spent: number;
  readonly yearAllowedMs: number;
  /** This run alone has spent this share of a year's budget. */
  readonly yearSpent: number;
}

export interface YearCost {
  readonly what: string;
  readonly rate: string;
  /** The run had so many such events. */
  readonly events: number;
  readonly downMsAnEvent: number;
  readonly downMsAYear: number;
  /** Each target has the share of a year's budget that was spent. */
  readonly spent: readonly number[];
}

export const TARGETS = [0.9999, 0.99999] as const;
const YEAR_MS = 365.25 * 24 * 3_600_000;

/**
 * A failed pair is 100 ms of one unit, so its share of 100 ms of the bank. What fails from the
 * beginning of an incident up to the next one's is put down to it.
 */
export function budgetOf({ record, pairs }: Seen): Budget {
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
  // 1 - 0.9999 is not 0.0001 in binary.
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

/** A planned fault begins a little later than planned in a live run. */
function nearest(incidents: readonly { readonly atMs: number }[], plannedMs: number): number {
  let best = 0;
  incidents.forEach(({ atMs }, i) => {
    if (Math.abs(atMs - plannedMs) < Math.abs(incidents[best]!.atMs - plannedMs)) best = i;
  });
  return best;
}
