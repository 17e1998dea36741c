import type { RequestLog } from '../load/request-log.ts';
import { isServed } from '../load/request-log.ts';
import { clusterOf } from '../plan/cluster.ts';
import type { LeaderChange, RunRecord } from '../run/record.ts';
import { DEFAULT_TIMEOUTS } from '../world/topologies.ts';
import { type FaultGroup, incidentsOf } from './incidents.ts';
import { LeaderHistory } from './leaders.ts';
import { servedMs } from './requests.ts';
import { WINDOW_MS } from './windows.ts';

export interface UnitOutages {
  readonly unit: number;
  /** Whether any fault affected the unit's leader. */
  readonly hit: boolean;
  readonly longest: ServiceGap | null;
  /** For each incident of the run, in order, the outage that it caused in this unit, or null. */
  readonly interruptions: readonly (ServiceGap | null)[];
}

/** A unit that has another definite outage within this time hasn't recovered: both count as one. */
const STABLE_MS = 1_000;

/** A period in which a unit had requests waiting and served none, or had no leader. */
export interface ServiceGap {
  readonly fromMs: number;
  /** When the unit served again, or Infinity if it never did. */
  readonly toMs: number;
}

interface Outage extends ServiceGap {
  /**
   * Whether this is definitely an outage: the leader changed, or at least 5 requests waited.
   * Otherwise a single request may just have been slow.
   */
  readonly isCertain: boolean;
}

/** Number of waiting requests from which a gap in service is definitely an outage. */
const CROWD = 5;
/** Longest time that a client needs to abandon an unresponsive server for another one. */
const FAILOVER_MS_MAX = 2_000;

/**
 * Finds each unit's longest gap in service, and its outage in each incident. `byUnit` has the
 * indexes of each unit's requests, from unit 1 on.
 */
export function outagesOf(
  record: RunRecord,
  byUnit: readonly Uint32Array[],
  incidents: readonly FaultGroup[] = incidentsOf(record),
): UnitOutages[] {
  const leaders = new LeaderHistory(record);
  const startMs = waitStarts(record, leaders);
  const { stallMs, candidacyRemoteMs } = clusterOf(record.plan).consensus ?? DEFAULT_TIMEOUTS;
  const noticedMs = stallMs + candidacyRemoteMs.max;
  return byUnit.slice(1).map((rows, i) => {
    const unit = i + 1;
    const changesMs = leaders.of(unit).map(({ atMs }) => atMs);
    const starts = Float64Array.from(rows, (row) => startMs[row]!).sort();
    const ends = endsOf(record.requests, rows);
    let longest: ServiceGap | null = null;
    const kept: Outage[] = [];
    let change = 0;
    eachGap(starts, ends, (gap, crowdedMs) => {
      longest = longer(longest, gap);
      while (change < changesMs.length && changesMs[change]! < gap.fromMs) change += 1;
      const leaderChanged = change < changesMs.length && changesMs[change]! <= gap.toMs;
      const isCertain = leaderChanged || gap.toMs - crowdedMs > WINDOW_MS;
      if (lengthMs(gap) > WINDOW_MS || leaderChanged) kept.push({ ...gap, isCertain });
    });
    const interruptions = incidents.map((incident) => {
      const election = electionOf(incident, leaders.of(unit), ends.successes, noticedMs);
      for (const gap of election) longest = longer(longest, gap);
      // A leader that no fault has hit may still lose its majority.
      const isHandover = election.every((gap) => lengthMs(gap) <= WINDOW_MS);
      if (isHandover && !incident.unitsHit.includes(unit)) {
        // It may even stay leader, if its followers answer but can't store entries.
        const stalls = kept.filter((gap) => gap.isCertain && lengthMs(gap) > noticedMs);
        return interruption(incident, stalls);
      }
      return interruption(
        incident,
        [...election, ...kept].sort((a, b) => a.fromMs - b.fromMs),
      );
    });
    const hit = incidents.some(({ unitsHit }) => unitsHit.includes(unit));
    return { unit, hit, longest, interruptions };
  });
}

/**
 * Returns the time from which each request counts as waiting for its unit. That is its scheduled
 * time, unless its client was still failing over from an unresponsive server while later writes
 * were served. Under a light load, that wait would be mistaken for an outage of the unit.
 */
function waitStarts({ requests: log, faults }: RunRecord, leaders: LeaderHistory): Float64Array {
  // A paused gateway may resume before its client has left it. A fault's text begins with its kind.
  const pauses = faults.filter(({ text }) => text.startsWith('pause'));
  const resumedMs = (row: number): number => {
    const [unit, dueMs] = [log.unit[row]!, log.dueMs[row]!];
    const pause = pauses.find(({ atMs, endedMs }) => atMs < dueMs && dueMs < (endedMs ?? 0));
    if (pause === undefined || pause.endedMs! > log.answeredMs[row]!) return 0;
    const leads =
      pause.unitsHit.includes(unit) && leaders.at(unit, dueMs) === leaders.at(unit, pause.atMs);
    return leads ? 0 : pause.endedMs!;
  };
  const startMs = log.dueMs.slice();
  let overtakenMs = Number.POSITIVE_INFINITY;
  for (let row = log.count - 1; row >= 0; row--) {
    const sentMs =
      log.retries[row]! > 0 ? log.sentAgainMs[row]! : Math.max(log.sentMs[row]!, resumedMs(row));
    const isDetour = overtakenMs < sentMs && sentMs - log.dueMs[row]! <= FAILOVER_MS_MAX;
    if (isDetour && sentMs < log.answeredMs[row]!) startMs[row] = sentMs;
    if (log.transfers[row]! > 0) overtakenMs = Math.min(overtakenMs, servedMs(log, row));
  }
  return startMs;
}

/**
 * Returns the period in which an incident left a unit without a leader, if any. It counts as an
 * outage even without requests. It starts at the fault if that hit the leader, except if the leader
 * served afterwards or outlasted all timeouts (`noticedMs`): then it starts at the leader change.
 */
function electionOf(
  { atMs, spanEndsMs, unitsHit }: FaultGroup,
  changes: readonly LeaderChange[],
  successes: Float64Array,
  noticedMs: number,
): Outage[] {
  const later = changes.filter(
    (change) => change.atMs >= atMs && (change.atMs > 0 || change.server === 0),
  );
  const lostMs = later[0]?.atMs ?? spanEndsMs;
  if (lostMs >= spanEndsMs) return [];
  const hasServed =
    lostMs > atMs + noticedMs || successes.some((ms) => ms > atMs + WINDOW_MS && ms < lostMs);
  const toMs = later.find(({ server }) => server !== 0)?.atMs ?? Number.POSITIVE_INFINITY;
  return [
    {
      fromMs: hasServed || !unitsHit.includes(later[0]!.unit) ? lostMs : atMs,
      toMs,
      isCertain: true,
    },
  ];
}

/**
 * Returns a unit's longest outage within an incident's span, or null. A definite gap after less
 * than 1 s of service continues the previous one. A gap that starts within 100 ms of the fault
 * counts from the fault, because answers that were already in flight are not service.
 */
function interruption(
  { atMs, spanEndsMs }: FaultGroup,
  gaps: readonly Outage[],
): ServiceGap | null {
  let longest: ServiceGap | null = null;
  let current: ServiceGap | null = null;
  for (const gap of gaps) {
    if (gap.toMs <= atMs) continue;
    // A gap that starts just before the next incident, and extends into it, belongs to that one.
    const next = gap.toMs > spanEndsMs && gap.fromMs >= spanEndsMs - WINDOW_MS;
    if (next || gap.fromMs >= spanEndsMs) break;
    const backMs: number = gap.fromMs - (current?.toMs ?? Number.NEGATIVE_INFINITY);
    const joins = backMs < (gap.isCertain ? STABLE_MS : 0);
    const fromMs = gap.fromMs <= atMs + WINDOW_MS ? atMs : gap.fromMs;
    const whole: ServiceGap = joins
      ? { fromMs: current!.fromMs, toMs: Math.max(current!.toMs, gap.toMs) }
      : { fromMs, toMs: gap.toMs };
    if (joins || gap.isCertain) current = whole;
    longest = longer(longest, whole);
  }
  return longest;
}

function longer(a: ServiceGap | null, b: ServiceGap): ServiceGap {
  return a === null || lengthMs(b) > lengthMs(a) ? b : a;
}

export function lengthMs({ fromMs, toMs }: ServiceGap): number {
  return toMs - fromMs;
}

/**
 * Calls `onGap` for each period in which requests waited without a success. A gap starts at a
 * success, or at the next request if none was waiting, and ends at the next success. A client that
 * gives up doesn't end it. `crowdedMs` is when the 5th request since the previous success arrived.
 */
function eachGap(
  starts: Float64Array,
  { successes, failures }: ReturnType<typeof endsOf>,
  onGap: (gap: ServiceGap, crowdedMs: number) => void,
): void {
  let first = 0;
  const crowdedMs = (): number => starts[first + CROWD - 1] ?? Number.POSITIVE_INFINITY;
  let due = 0;
  let success = 0;
  let failure = 0;
  let open = 0;
  let sinceMs = Number.NaN;
  for (;;) {
    const dueMs = starts[due] ?? Number.POSITIVE_INFINITY;
    const successMs = successes[success] ?? Number.POSITIVE_INFINITY;
    const failureMs = failures[failure] ?? Number.POSITIVE_INFINITY;
    if (dueMs <= successMs && dueMs <= failureMs) {
      if (due === starts.length) break;
      due += 1;
      open += 1;
      if (Number.isNaN(sinceMs)) sinceMs = dueMs;
    } else if (successMs <= failureMs) {
      success += 1;
      open -= 1;
      onGap({ fromMs: sinceMs, toMs: successMs }, crowdedMs());
      first = due;
      sinceMs = open > 0 ? successMs : Number.NaN;
    } else {
      failure += 1;
      open -= 1;
    }
  }
  if (!Number.isNaN(sinceMs))
    onGap({ fromMs: sinceMs, toMs: Number.POSITIVE_INFINITY }, crowdedMs());
}

/**
 * Returns the sorted times at which the given requests succeeded, and at which their clients gave
 * up.
 */
function endsOf(log: RequestLog, rows: Uint32Array) {
  const successes = new Float64Array(rows.length);
  const failures: number[] = [];
  let count = 0;
  for (const row of rows) {
    const endedMs = log.answeredMs[row]!;
    if (isServed(log, row)) successes[count++] = endedMs;
    else if (!Number.isNaN(endedMs)) failures.push(endedMs);
  }
  return {
    successes: successes.subarray(0, count).sort(),
    failures: failures.sort((a, b) => a - b),
  };
}
