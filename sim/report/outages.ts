import type { RequestLog } from '../load/request-log.ts';
import { clusterOf } from '../plan/cluster.ts';
import type { LeaderChange, RunRecord } from '../run/record.ts';
import { USUAL_TIMEOUTS } from '../world/topologies.ts';
import { type Incident, incidentsOf } from './incidents.ts';
import { Leaders } from './leaders.ts';
import { isServed, servedMs } from './requests.ts';
import { WINDOW_MS } from './windows.ts';

export interface UnitOutages {
  readonly unit: number;
  /** Some fault met the unit's leader. */
  readonly hit: boolean;
  readonly longest: Gap | null;
  /**
   * Each incident, by its place in incidentsOf, has the gap by which it interrupted the unit, or
   * null.
   */
  readonly interruptions: readonly (Gap | null)[];
}

/** A unit that stumbles again so soon has not been back. */
const BACK_FOR_MS = 1_000;

/** The unit was asked in a gap and gave no success. */
export interface Gap {
  readonly fromMs: number;
  /** Infinity means that no success came any more. */
  readonly toMs: number;
}

interface Stop extends Gap {
  /** The leader changed, or a crowd of requests waited. Otherwise a single one may have been slow. */
  readonly isSure: boolean;
}

const CROWD = 5;
/** A client gives up a silent server within this time. */
const DETOUR_MS_MAX = 2_000;

export function outagesOf(
  record: RunRecord,
  byUnit: readonly Uint32Array[],
  incidents: readonly Incident[] = incidentsOf(record),
): UnitOutages[] {
  const leaders = new Leaders(record);
  const askedMs = askedTimes(record, leaders);
  const { stallMs, candidacyRemoteMs } = clusterOf(record.plan).consensus ?? USUAL_TIMEOUTS;
  const noticedMs = stallMs + candidacyRemoteMs.max;
  return byUnit.slice(1).map((rows, i) => {
    const unit = i + 1;
    const changesMs = leaders.of(unit).map(({ atMs }) => atMs);
    const asks = Float64Array.from(rows, (row) => askedMs[row]!).sort();
    const ends = endsOf(record.requests, rows);
    let longest: Gap | null = null;
    const kept: Stop[] = [];
    let change = 0;
    eachGap(asks, ends, (gap, crowdedMs) => {
      longest = longer(longest, gap);
      while (change < changesMs.length && changesMs[change]! < gap.fromMs) change += 1;
      const leaderChanged = change < changesMs.length && changesMs[change]! <= gap.toMs;
      const isSure = leaderChanged || gap.toMs - crowdedMs > WINDOW_MS;
      if (lengthMs(gap) > WINDOW_MS || leaderChanged) kept.push({ ...gap, isSure });
    });
    const interruptions = incidents.map((incident) => {
      const election = electionOf(incident, leaders.of(unit), ends.successes, noticedMs);
      for (const gap of election) longest = longer(longest, gap);
      // A leader that no fault has met may still lose its majority.
      const isHandover = election.every((gap) => lengthMs(gap) <= WINDOW_MS);
      if (isHandover && !incident.unitsHit.includes(unit)) return null;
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
 * A request waits for its unit from its due time, unless its client was still leaving a silent server
 * while later writes were served. Under a light load that wait would pass for the unit's.
 */
function askedTimes({ requests: log, faults }: RunRecord, leaders: Leaders): Float64Array {
  // A paused gateway may resume before its client has left it. The text begins with the kind.
  const pauses = faults.filter(({ text }) => text.startsWith('pause'));
  const resumedMs = (row: number): number => {
    const [unit, dueMs] = [log.unit[row]!, log.dueMs[row]!];
    const pause = pauses.find(({ atMs, endedMs }) => atMs < dueMs && dueMs < (endedMs ?? 0));
    if (pause === undefined || pause.endedMs! > log.answeredMs[row]!) return 0;
    const leads =
      pause.unitsHit.includes(unit) && leaders.at(unit, dueMs) === leaders.at(unit, pause.atMs);
    return leads ? 0 : pause.endedMs!;
  };
  const askedMs = log.dueMs.slice();
  let overtakenMs = Number.POSITIVE_INFINITY;
  for (let row = log.count - 1; row >= 0; row--) {
    const sentMs =
      log.retries[row]! > 0 ? log.sentAgainMs[row]! : Math.max(log.sentMs[row]!, resumedMs(row));
    const isDetour = overtakenMs < sentMs && sentMs - log.dueMs[row]! <= DETOUR_MS_MAX;
    if (isDetour && sentMs < log.answeredMs[row]!) askedMs[row] = sentMs;
    if (log.transfers[row]! > 0) overtakenMs = Math.min(overtakenMs, servedMs(log, row));
  }
  return askedMs;
}

/**
 * A unit that loses its leader is down until it has another, whether or not anybody asks. That counts
 * from a fault that met the leader, unless it was seen to serve afterwards, or has outlasted all timeouts.
 */
function electionOf(
  { atMs, spanEndsMs, unitsHit }: Incident,
  changes: readonly LeaderChange[],
  successes: Float64Array,
  noticedMs: number,
): Stop[] {
  const later = changes.filter(
    (change) => change.atMs >= atMs && (change.atMs > 0 || change.server === 0),
  );
  const lostMs = later[0]?.atMs ?? spanEndsMs;
  if (lostMs >= spanEndsMs) return [];
  const hasServed =
    lostMs > atMs + noticedMs || successes.some((ms) => ms > atMs + WINDOW_MS && ms < lostMs);
  const toMs = later.find(({ server }) => server !== 0)?.atMs ?? Number.POSITIVE_INFINITY;
  return [
    { fromMs: hasServed || !unitsHit.includes(later[0]!.unit) ? lostMs : atMs, toMs, isSure: true },
  ];
}

/**
 * The longest of the unit's gaps within the incident's span that are longer than 100 ms or in which
 * its leader changed; a sure one after less than 1 s of service continues the last. It counts from
 * the fault if it begins within 100 ms of it: answers that were already on their way are no
 * service.
 */
function interruption({ atMs, spanEndsMs }: Incident, gaps: readonly Stop[]): Gap | null {
  let longest: Gap | null = null;
  let current: Gap | null = null;
  for (const gap of gaps) {
    if (gap.toMs <= atMs) continue;
    // A gap that begins just before the next incident and outlasts its begin is put down to that
    // one.
    const next = gap.toMs > spanEndsMs && gap.fromMs >= spanEndsMs - WINDOW_MS;
    if (next || gap.fromMs >= spanEndsMs) break;
    const backMs: number = gap.fromMs - (current?.toMs ?? Number.NEGATIVE_INFINITY);
    const joins = backMs < (gap.isSure ? BACK_FOR_MS : 0);
    const fromMs = gap.fromMs <= atMs + WINDOW_MS ? atMs : gap.fromMs;
    const whole: Gap = joins
      ? { fromMs: current!.fromMs, toMs: Math.max(current!.toMs, gap.toMs) }
      : { fromMs, toMs: gap.toMs };
    if (joins || gap.isSure) current = whole;
    longest = longer(longest, whole);
  }
  return longest;
}

function longer(a: Gap | null, b: Gap): Gap {
  return a === null || lengthMs(b) > lengthMs(a) ? b : a;
}

export function lengthMs({ fromMs, toMs }: Gap): number {
  return toMs - fromMs;
}

/**
 * A gap begins with a success, or with the first request that falls due after it if none was
 * waiting then, and lasts to the next success. While nobody waits there is no gap. A client that
 * gives up ends none, since it had no success. By `crowdedMs` a crowd has asked since the gap began.
 */
function eachGap(
  asks: Float64Array,
  { successes, failures }: ReturnType<typeof endsOf>,
  onGap: (gap: Gap, crowdedMs: number) => void,
): void {
  let first = 0;
  const crowdedMs = (): number => asks[first + CROWD - 1] ?? Number.POSITIVE_INFINITY;
  let due = 0;
  let success = 0;
  let failure = 0;
  let open = 0;
  let sinceMs = Number.NaN;
  for (;;) {
    const dueMs = asks[due] ?? Number.POSITIVE_INFINITY;
    const successMs = successes[success] ?? Number.POSITIVE_INFINITY;
    const failureMs = failures[failure] ?? Number.POSITIVE_INFINITY;
    if (dueMs <= successMs && dueMs <= failureMs) {
      if (due === asks.length) break;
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

/** Requests end with a success, or with a client that gave up. The times ascend. */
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
