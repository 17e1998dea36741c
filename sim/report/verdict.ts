import { isServed, Outcome } from '../load/request-log.ts';
import type { DrillBounds } from '../plan/bounds.ts';
import { mayDiverge, SWARM } from '../plan/draw.ts';
import type { RunPlan } from '../plan/plan.ts';
import { DIVERGED, OLDER_REFUSED, UNDETECTABLE_LOSS } from '../run/rare-paths.ts';
import type { RunRecord } from '../run/record.ts';
import { sum } from '../sum.ts';
import { cityChecks } from './cities.ts';
import { count, msText, percent } from './html/format.ts';
import { incidentsOf } from './incidents.ts';
import type { RunMetrics } from './metrics.ts';
import type { Milestones } from './milestones.ts';
import { shareDown } from './round.ts';
import { type SurgeMetrics, surgeOf } from './surge.ts';
import { atLeast, atMost, type VerdictRow, within } from './verdict-row.ts';

export const FAULTS_TOOK_EFFECT = 'faults that took effect';

/**
 * Minimum fraction of a steady load's planned rate that clients must have offered, or the run
 * proves nothing.
 */
const OFFERED_SHARE_MIN = 0.8;
/** Maximum number of faults without an effect that the verdict lists by name. */
const IDLE_NAMED_MAX = 4;
/**
 * Grace period after a total outage starts, in which answers that were in flight may still arrive.
 */
const IN_FLIGHT_MS = 100;
/** Shown in place of a p99 latency that falls on a request that was never served. */
const NO_P99 = 'over 1 % were never served';

/** The failing row for a cluster that stays down. Plans without bounds, or with `stops`, are exempt. */
const NO_RECOVERY: VerdictRow = {
  check: 'service under the permanent faults',
  bound: 'resumes',
  measured: 'not before the run ended the faults',
  pass: false,
};

/** Checks a run's metrics against each bound that is set. */
export function checksOfBounds(
  record: RunRecord,
  metrics: RunMetrics,
  marks: Milestones,
  bounds: DrillBounds,
): VerdictRow[] {
  return [
    ...boundChecks(record, metrics, marks, bounds),
    ...(bounds.longestAnswerMs === undefined
      ? []
      : [longestAnswer(record, bounds.longestAnswerMs)]),
    ...(bounds.olderRefused === undefined ? [] : [refusedStarts(record, bounds.olderRefused)]),
    ...(bounds.stops === undefined ? [] : stopChecks(record)),
    ...loadChecks(record, bounds),
    ...cityChecks(record.cities, bounds),
  ];
}

/**
 * Returns the checks that apply whatever the bounds: the load and faults really happened, and
 * safety held.
 */
export function checksOfAnyRun(record: RunRecord, metrics: RunMetrics): VerdictRow[] {
  const isLossExcused =
    mayDiverge(record.plan) &&
    [DIVERGED, UNDETECTABLE_LOSS].some((path) => record.coverage[path] === 1);
  return [
    offered(record, metrics),
    faultsTookEffect(record),
    ...(record.plan.bounds?.rtoMs === undefined ? [] : [interrupted(metrics)]),
    ...(isLossExcused ? [] : [nothingLost(record, metrics), balanced(record)]),
    ...checkerChecks(record),
  ];
}

/**
 * Whether service resumed only because the run lifted a permanent fault, as it does when the load
 * ends. That is no recovery.
 */
export function recoversOnlyWhenFaultIsLifted(
  { plan, loadEndedMs }: RunRecord,
  marks: Milestones,
  bounds: DrillBounds,
): boolean {
  const isPermanent = bounds.promoted !== true && plan.faults.some(({ forMs }) => forMs === null);
  return isPermanent && (marks.T4.atMs ?? 0) > loadEndedMs;
}

function servedAfterLoad({ requests: log, loadEndedMs }: RunRecord): number {
  let served = 0;
  for (let row = 0; row < log.count; row++)
    if (isServed(log, row) && log.answeredMs[row]! > loadEndedMs) served += 1;
  return served;
}

function boundChecks(
  record: RunRecord,
  metrics: RunMetrics,
  marks: Milestones,
  bounds: DrillBounds,
): VerdictRow[] {
  const { availability, answeredWithin2s, rtoMs, longestGapMs, latencyMs, requests } = metrics;
  const neededFaultLifted = recoversOnlyWhenFaultIsLifted(record, marks, bounds);
  const unserved =
    requests.failed + requests.open + (neededFaultLifted ? servedAfterLoad(record) : 0);
  const never = neededFaultLifted ? 'not before the run ended the fault' : 'a unit did not recover';
  const gapMs = neededFaultLifted ? null : longestGapMs;
  const rows = [
    ...atLeast('availability', bounds.availability, availability),
    ...atLeast('answered within 2 s', bounds.answeredWithin2s, answeredWithin2s),
    ...within('recovery time', bounds.rtoMs, rtoMs, never),
    ...within('longest gap', bounds.longestGapMs, gapMs, 'until the run ended the fault'),
    ...within('p99 latency', bounds.p99Ms, latencyMs.p99, NO_P99),
    ...within('leaders home after the end of faults', bounds.failBackMs, ...failBack(marks)),
    ...atMost('requests not served', bounds.failed, unserved, count),
  ];
  const mustRecover = Object.keys(bounds).length > 0 && bounds.stops === undefined;
  const passesWithoutRecovery = neededFaultLifted && mustRecover && rows.every(({ pass }) => pass);
  return passesWithoutRecovery ? [...rows, NO_RECOVERY] : rows;
}

/**
 * Checks the bounds on behaviour under overload: leader changes, unknown outcomes, retries and the
 * surge.
 */
function loadChecks(record: RunRecord, bounds: DrillBounds): VerdictRow[] {
  const { requests: log, leaders } = record;
  const moved = leaders.filter(({ atMs }) => atMs > 0).length;
  const failed = log.outcome.filter((outcome) => outcome === Outcome.failed).length;
  const unknown = 1 - shareDown(log.count - failed, log.count);
  const timesSent = Math.ceil((100 * (log.count + sum(log.retries))) / log.count) / 100;
  const movedRows = atMost('leaders moved', bounds.leadersMoved, moved, String);
  const surge = surgeOf(record);
  return [
    ...movedRows.map((row) => ({ ...row, measured: count(moved) })),
    ...atMost('outcomes never known', bounds.unknown, unknown, percent),
    ...atMost('requests sent', bounds.timesSent, timesSent, (times) => `${times} times`),
    ...(surge === null ? [] : surgeChecks(surge, bounds)),
  ];
}

function surgeChecks(surge: SurgeMetrics, bounds: DrillBounds): VerdictRow[] {
  const { goodput, smallP99Ms, calmAfterMs } = surge;
  const { surgeGoodput, surgeSmallP99Ms, calmAfterSurgeMs } = bounds;
  const neverCalm = 'not while the load lasted';
  return [
    ...atLeast('answers a second in the surge, of the best 5 s', surgeGoodput, goodput),
    ...within('p99 latency of small clients in the surge', surgeSmallP99Ms, smallP99Ms, NO_P99),
    ...within('answers as before after the surge', calmAfterSurgeMs, calmAfterMs, neverCalm),
  ];
}

function failBack({ T7, T8 }: Milestones): [number | null, string] {
  if (T8.atMs === null) return T8.missing || T7.atMs === null ? [null, T8.why] : [0, ''];
  return T7.atMs === null ? [null, T7.why] : [Math.max(0, Math.round(T8.atMs - T7.atMs)), ''];
}

/**
 * Checks the highest latency. A request that was never answered counts as waiting until the run
 * ended.
 */
function longestAnswer({ requests: log, endedMs }: RunRecord, boundMs: number): VerdictRow {
  let longestMs = 0;
  for (let row = 0; row < log.count; row++) {
    const answeredMs = log.outcome[row] === Outcome.open ? endedMs : log.answeredMs[row]!;
    longestMs = Math.max(longestMs, answeredMs - log.dueMs[row]!);
  }
  return {
    check: 'longest answer',
    bound: `at most ${msText(boundMs)}`,
    measured: msText(Math.ceil(longestMs)),
    pass: longestMs <= boundMs,
  };
}

function refusedStarts({ coverage }: RunRecord, bound: number): VerdictRow {
  const refused = coverage[OLDER_REFUSED] ?? 0;
  return {
    check: 'starts of an older release that were refused',
    bound: count(bound),
    measured: count(refused),
    pass: refused === bound,
  };
}

/**
 * Checks that nothing was booked while all faults were active, and that every unit booked again
 * afterwards.
 */
function stopChecks(record: RunRecord): VerdictRow[] {
  const { requests: log, plan } = record;
  const faults = incidentsOf(record).flatMap((incident) => incident.faults);
  const fromMs = Math.max(...faults.map(({ atMs }) => atMs)) + IN_FLIGHT_MS;
  const toMs = Math.min(...faults.map(({ endedMs }) => endedMs ?? record.endedMs));
  let booked = 0;
  const resumed = new Set<number>();
  for (let row = 0; row < log.count; row++) {
    if (log.outcome[row] !== Outcome.ok || log.transfers[row] === 0) continue;
    const answeredMs = log.answeredMs[row]!;
    if (answeredMs >= fromMs && answeredMs < toMs) booked += 1;
    if (answeredMs >= toMs) resumed.add(log.unit[row]!);
  }
  const stopped = {
    check: 'nothing booked while all is stopped',
    bound: '0',
    measured: count(booked),
  };
  return [
    { ...stopped, pass: booked === 0 && fromMs < toMs },
    {
      check: 'units that book again afterwards',
      bound: `all ${plan.units}`,
      measured: `${resumed.size}`,
      pass: resumed.size === plan.units,
    },
  ];
}

function offered({ plan }: RunRecord, { offeredPerSecond, requests }: RunMetrics): VerdictRow {
  const steady = plan.load.shape === 'steady' && !isDrawn(plan);
  // Arrivals are random, so a small number of them may fall short by 4 standard deviations.
  const chance = 4 / Math.sqrt((plan.load.perSecond * plan.durationMs) / 1_000);
  const share = Math.max(0, Math.min(OFFERED_SHARE_MIN, 1 - chance));
  const least = steady ? Math.floor(plan.load.perSecond * share) : 0;
  return {
    check: 'load offered',
    bound: steady ? `at least ${count(least)} a second` : 'some',
    measured: `${count(offeredPerSecond)} a second`,
    pass: requests.offered > 0 && offeredPerSecond >= least,
  };
}

/**
 * Whether the plan is randomly generated. Such a plan is short, and may hit servers that are down
 * already, so not every fault needs to take effect.
 */
function isDrawn({ drill }: RunPlan): boolean {
  return drill === SWARM;
}

/** Checks that all planned faults took effect, or at least one in a randomly generated plan. */
function faultsTookEffect({ faults, plan }: RunRecord): VerdictRow {
  const idle = faults.filter(({ bit }) => !bit);
  const planned = Math.max(faults.length, plan.faults.length);
  const bit = faults.length - idle.length;
  const names = idle.slice(0, IDLE_NAMED_MAX).map(({ text }) => text);
  if (idle.length > names.length) names.push(`${idle.length - names.length} more`);
  const which = names.length === 0 ? '' : `; not: ${names.join('; ')}`;
  const least = isDrawn(plan) ? Math.min(1, planned) : planned;
  const bound = least < planned ? `at least 1 of ${planned}` : `all ${planned}`;
  return {
    check: FAULTS_TOOK_EFFECT,
    bound: planned === 0 ? 'none planned' : bound,
    measured: `${bit}${which}`,
    pass: bit >= least,
  };
}

/**
 * Checks that some unit was interrupted, because a bound on recovery time would otherwise hold
 * trivially.
 */
function interrupted({ units }: RunMetrics): VerdictRow {
  const { length } = units.filter(({ rtoMs }) => rtoMs !== 0);
  return {
    check: 'units that had to recover',
    bound: 'at least 1',
    measured:
      length > 0
        ? count(length)
        : '0; aim a fault at a leader, or bound longestGapMs in place of rtoMs',
    pass: length > 0,
  };
}

function nothingLost(
  { acknowledged: { lost }, cities }: RunRecord,
  metrics: RunMetrics,
): VerdictRow {
  const { acknowledged, acknowledgedLost } = metrics;
  return {
    check: `acknowledged transfers lost${(cities?.lost ?? 0) > 0 ? ' before resendFrom or since' : ''}`,
    bound: '0',
    measured: acknowledged === 0 ? 'nothing was acknowledged' : count(acknowledgedLost),
    pass: acknowledged > 0 && acknowledgedLost === 0 && lost.length === 0,
  };
}

/** Checks that debits equal credits for each ledger in each unit. */
function balanced({ money }: RunRecord): VerdictRow {
  const uneven = money.filter(
    (row) => row.debitsPosted !== row.creditsPosted || row.debitsPending !== row.creditsPending,
  );
  const where = uneven.map(({ unit, ledger }) => `unit ${unit} ledger ${ledger}`).join(', ');
  const measured =
    money.length === 0
      ? 'not checked'
      : `${money.length - uneven.length}${where && `; not ${where}`}`;
  return {
    check: 'ledgers with debits = credits, posted and pending',
    bound: `all ${money.length}`,
    measured,
    pass: money.length > 0 && uneven.length === 0,
  };
}

/**
 * Returns one row per safety checker. It passes if the checker ran at least once and found nothing.
 */
function checkerChecks({ checksMade, findings }: RunRecord): VerdictRow[] {
  const names = [...new Set([...Object.keys(checksMade), ...findings.map(({ check }) => check)])];
  return names.sort().map((check) => {
    const found = findings.filter((finding) => finding.check === check);
    const made = checksMade[check] ?? 0;
    const measured =
      found.length > 0
        ? `${found.length} found: ${found[0]!.text}`
        : made === 0
          ? 'never checked'
          : `none found in ${count(made)} ${made === 1 ? 'check' : 'checks'}`;
    return { check, bound: 'no violation', measured, pass: found.length === 0 && made > 0 };
  });
}
