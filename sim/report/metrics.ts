import { Outcome, type RequestLog } from '../load/request-log.ts';
import type { RunRecord } from '../run/record.ts';
import { sum } from '../sum.ts';
import { incidentsOf } from './incidents.ts';
import { lengthMs, outagesOf, type UnitOutages } from './outages.ts';
import { quantile } from './quantile.ts';
import { rowsByUnit, servedMs } from './requests.ts';
import { msUp, perSecond, shareDown } from './round.ts';
import { countWindows, type WindowCounts } from './windows.ts';

/**
 * What clients observed in a run, already rounded for all outputs. docs/reference/drills.md defines
 * each metric.
 */
export interface RunMetrics {
  readonly requests: RequestCounts;
  readonly offeredPerSecond: number;
  /** Transfers booked per second while the load lasted. */
  readonly transfersPerSecond: number;
  /**
   * Fraction of 100 ms windows, counted per unit, that had a success. Idle windows are left out.
   */
  readonly availability: number;
  /** The numbers of (unit, 100 ms window) pairs behind `availability`. */
  readonly pairs: { readonly counted: number; readonly failed: number };
  /** Fraction of all scheduled requests that were served within 2 s. */
  readonly answeredWithin2s: number;
  readonly acknowledged: number;
  readonly acknowledgedLost: number;
  /**
   * Recovery time: the longest interruption of any unit by a fault. 0 if none was interrupted, and
   * null if one never recovered.
   */
  readonly rtoMs: number | null;
  readonly longestGapMs: number;
  readonly units: readonly UnitMetrics[];
  readonly latencyMs: Percentiles;
}

export interface RequestCounts {
  readonly offered: number;
  readonly booked: number;
  readonly refused: number;
  readonly failed: number;
  readonly open: number;
  readonly sentAgain: number;
}

export interface UnitMetrics {
  readonly unit: number;
  readonly hit: boolean;
  readonly longestGapMs: number;
  /**
   * The unit's longest interruption by a fault. 0 if it had none, and null if it never recovered.
   */
  readonly rtoMs: number | null;
}

/**
 * Latency percentiles in ms, from a request's scheduled time to its answer. Unserved requests count
 * as the slowest, and a percentile that falls on one of them is null.
 */
export interface Percentiles {
  readonly p50: number | null;
  readonly p99: number | null;
  readonly p999: number | null;
}

/**
 * A run's record with the availability windows and outages derived from it, which several metrics
 * share.
 */
export interface RunAnalysis {
  readonly record: RunRecord;
  readonly pairs: WindowCounts;
  readonly outages: readonly UnitOutages[];
}

/** Derives the availability windows and each unit's outages from a run's writes. */
export function analyze(record: RunRecord): RunAnalysis {
  const { requests, plan } = record;
  const byUnit = rowsByUnit(requests, plan.units);
  // Ignore reads: a leader may keep answering them while commits stall, which would hide the
  // outage.
  const isWatched = (row: number): boolean => requests.transfers[row]! > 0 || plan.load.reads === 1;
  const watched = byUnit.map((rows) => rows.filter(isWatched));
  return {
    record,
    pairs: countWindows(requests, watched, record.loadEndedMs, plan.spareUnits ?? 0),
    outages: outagesOf(record, watched, incidentsOf(record)),
  };
}

const WITHIN_MS = 2_000;

export function metricsOf({ record, pairs, outages }: RunAnalysis): RunMetrics {
  const { requests: log, loadEndedMs, endedMs, acknowledged } = record;
  const counted = sum(pairs.counted);
  const failed = sum(pairs.failed);
  const units = outages.map((unit) => unitMetrics(unit, endedMs));
  const rtos = units.map(({ rtoMs }) => rtoMs ?? Number.POSITIVE_INFINITY);
  return {
    requests: countRequests(log),
    offeredPerSecond: perSecond(log.count, loadEndedMs),
    transfersPerSecond: perSecond(bookedBy(log, loadEndedMs), loadEndedMs),
    availability: shareDown(counted - failed, counted),
    pairs: { counted, failed },
    answeredWithin2s: shareDown(answeredWithin(log, WITHIN_MS), log.count),
    acknowledged: acknowledged.acknowledged,
    acknowledgedLost: acknowledged.acknowledged - acknowledged.found,
    rtoMs: msUp(Math.max(0, ...rtos)),
    longestGapMs: Math.max(0, ...units.map(({ longestGapMs }) => longestGapMs)),
    units,
    latencyMs: latencyOf(log),
  };
}

function unitMetrics({ unit, hit, longest, interruptions }: UnitOutages, endedMs: number) {
  const lengths = interruptions.map((gap) => (gap === null ? 0 : lengthMs(gap)));
  const longestMs =
    longest === null ? 0 : lengthMs({ ...longest, toMs: Math.min(longest.toMs, endedMs) });
  return {
    unit,
    hit,
    longestGapMs: msUp(longestMs)!,
    rtoMs: msUp(Math.max(0, ...lengths)),
  };
}

function countRequests(log: RequestLog): RequestCounts {
  const of = [0, 0, 0, 0, 0];
  let sentAgain = 0;
  for (let row = 0; row < log.count; row++) {
    of[log.outcome[row]!]! += 1;
    if (log.retries[row]! > 0) sentAgain += 1;
  }
  return {
    offered: log.count,
    booked: of[Outcome.ok]!,
    refused: of[Outcome.refused]!,
    failed: of[Outcome.failed]! + of[Outcome.unapplied]!,
    open: of[Outcome.open]!,
    sentAgain,
  };
}

function bookedBy(log: RequestLog, byMs: number): number {
  let transfers = 0;
  for (let row = 0; row < log.count; row++) {
    const booked = log.outcome[row] === Outcome.ok && log.answeredMs[row]! <= byMs;
    if (booked) transfers += log.transfers[row]!;
  }
  return transfers;
}

function answeredWithin(log: RequestLog, ms: number): number {
  let answered = 0;
  for (let row = 0; row < log.count; row++) {
    if (servedMs(log, row) - log.dueMs[row]! <= ms) answered += 1;
  }
  return answered;
}

function latencyOf(log: RequestLog): Percentiles {
  const latencies = new Float64Array(log.count);
  for (let row = 0; row < log.count; row++) {
    latencies[row] = servedMs(log, row) - log.dueMs[row]!;
  }
  latencies.sort();
  const at = (share: number) => msUp(quantile(latencies, share));
  return { p50: at(0.5), p99: at(0.99), p999: at(0.999) };
}
