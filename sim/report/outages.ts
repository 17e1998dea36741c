import type { RequestLog } from '../load/request-log.ts';
import type { RunRecord } from '../run/record.ts';
import { type Incident, incidentsOf } from './incidents.ts';
import { Leaders } from './leaders.ts';
import { isServed } from './requests.ts';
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

export function outagesOf(
  record: RunRecord,
  byUnit: readonly Uint32Array[],
  incidents: readonly Incident[] = incidentsOf(record),
): UnitOutages[] {
  const leaders = new Leaders(record);
  return byUnit.slice(1).map((rows, i) => {
    const unit = i + 1;
    const changesMs = leaders.of(unit).map(({ atMs }) => atMs);
    let longest: Gap | null = null;
    const kept: Gap[] = [];
    let change = 0;
    eachGap(record.requests, rows, (gap) => {
      if (longest === null || lengthMs(gap) > lengthMs(longest)) longest = gap;
      while (change < changesMs.length && changesMs[change]! < gap.fromMs) change += 1;
      const leaderChanged = change < changesMs.length && changesMs[change]! <= gap.toMs;
      if (lengthMs(gap) > WINDOW_MS || leaderChanged) kept.push(gap);
    });
    const interruptions = incidents.map((incident) =>
      incident.unitsHit.includes(unit) ? interruption(incident, kept) : null,
    );
    const hit = incidents.some(({ unitsHit }) => unitsHit.includes(unit));
    return { unit, hit, longest, interruptions };
  });
}

/**
 * The longest of the unit's gaps within the incident's span that are longer than 100 ms or in which
 * its leader changed; such gaps with less than 1 s of service between them are one. It counts from
 * the fault if it begins within 100 ms of it: answers that were already on their way are no
 * service.
 */
function interruption({ atMs, spanEndsMs }: Incident, gaps: readonly Gap[]): Gap | null {
  let longest: Gap | null = null;
  let current: Gap | null = null;
  for (const gap of gaps) {
    if (gap.toMs <= atMs) continue;
    // A gap that begins just before the next incident and outlasts its begin is put down to that
    // one.
    const next = gap.toMs > spanEndsMs && gap.fromMs >= spanEndsMs - WINDOW_MS;
    if (next || gap.fromMs >= spanEndsMs) break;
    const joins: boolean = current !== null && gap.fromMs - current.toMs < BACK_FOR_MS;
    const fromMs = gap.fromMs <= atMs + WINDOW_MS ? atMs : gap.fromMs;
    current = { fromMs: joins ? current!.fromMs : fromMs, toMs: gap.toMs };
    if (longest === null || lengthMs(current) > lengthMs(longest)) longest = current;
  }
  return longest;
}

export function lengthMs({ fromMs, toMs }: Gap): number {
  return toMs - fromMs;
}

/**
 * A gap begins with a success, or with the first request that falls due after it if none was
 * waiting then, and lasts to the next success. While nobody waits there is no gap. A client that
 * gives up ends none, since it had no success.
 */
function eachGap(log: RequestLog, rows: Uint32Array, onGap: (gap: Gap) => void): void {
  const { successes, failures } = endsOf(log, rows);
  let due = 0;
  let success = 0;
  let failure = 0;
  let open = 0;
  let sinceMs = Number.NaN;
  for (;;) {
    const dueMs = due < rows.length ? log.dueMs[rows[due]!]! : Number.POSITIVE_INFINITY;
    const successMs = successes[success] ?? Number.POSITIVE_INFINITY;
    const failureMs = failures[failure] ?? Number.POSITIVE_INFINITY;
    if (dueMs <= successMs && dueMs <= failureMs) {
      if (due === rows.length) break;
      due += 1;
      open += 1;
      if (Number.isNaN(sinceMs)) sinceMs = dueMs;
    } else if (successMs <= failureMs) {
      success += 1;
      open -= 1;
      onGap({ fromMs: sinceMs, toMs: successMs });
      sinceMs = open > 0 ? successMs : Number.NaN;
    } else {
      failure += 1;
      open -= 1;
    }
  }
  if (!Number.isNaN(sinceMs)) onGap({ fromMs: sinceMs, toMs: Number.POSITIVE_INFINITY });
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
