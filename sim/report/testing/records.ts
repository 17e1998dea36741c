import { Outcome, type RequestLog } from '../../load/request-log.ts';
import type { RunPlan } from '../../plan/plan.ts';
import type { RunRecord } from '../../run/record.ts';
import { testPlan } from '../../testing/plan.ts';

/**
 * A request in a test's run: its scheduled time, the time of its answer (null for never) and its
 * unit. By default it is booked on the first attempt.
 */
export interface TestRequest {
  readonly due: number;
  readonly done: number | null;
  readonly unit?: number;
  readonly client?: number;
  readonly outcome?: number;
  readonly sent?: number;
  readonly retries?: number;
  /** Time of the request's first retry, if it has any. Defaults to its scheduled time. */
  readonly again?: number;
  readonly transfers?: number;
}

export function logOf(rows: readonly TestRequest[]): RequestLog {
  const sorted = [...rows].sort((a, b) => a.due - b.due);
  return {
    count: sorted.length,
    dueMs: Float64Array.from(sorted, ({ due }) => due),
    answeredMs: Float64Array.from(sorted, ({ done }) => done ?? Number.NaN),
    unit: Uint16Array.from(sorted, ({ unit }) => unit ?? 1),
    zone: new Uint8Array(sorted.length),
    client: Uint16Array.from(sorted, ({ client }) => client ?? 0),
    retries: Uint8Array.from(sorted, ({ retries }) => retries ?? 0),
    sentMs: Float64Array.from(sorted, ({ due, sent }) => sent ?? due),
    sentAgainMs: Float64Array.from(sorted, ({ due, retries, again }) =>
      retries ? (again ?? due) : Number.NaN,
    ),
    transfers: Uint8Array.from(sorted, ({ transfers }) => transfers ?? 1),
    outcome: Uint8Array.from(
      sorted,
      ({ outcome, done }) => outcome ?? (done === null ? Outcome.open : Outcome.ok),
    ),
  };
}

/**
 * Returns one request to `unit` every `everyMs` in [fromMs, toMs), each answered after `latencyMs`.
 */
export function steady(
  unit: number,
  fromMs: number,
  toMs: number,
  everyMs: number,
  latencyMs: number,
): TestRequest[] {
  const rows: TestRequest[] = [];
  for (let due = fromMs; due < toMs; due += everyMs)
    rows.push({ unit, due, done: due + latencyMs });
  return rows;
}

export const PLAN: RunPlan = {
  ...testPlan({ perSecond: 100, accounts: 100, crossings: 0 }, 4_000),
  drill: 'zone-loss',
  seed: 7,
};

/** Returns the record of a 4 s run with these requests, in which nothing else went wrong. */
export function recordOf(rows: readonly TestRequest[], change: Partial<RunRecord> = {}): RunRecord {
  return {
    mode: 'simulated',
    plan: PLAN,
    runHash: 'c0ffee',
    loadEndedMs: 4_000,
    endedMs: 6_000,
    servers: [
      { id: 1, zone: 'hz1' },
      { id: 2, zone: 'hz2' },
      { id: 3, zone: 'sh1' },
    ],
    requests: logOf(rows),
    leaders: [
      { atMs: 0, unit: 1, server: 1, term: 1 },
      { atMs: 0, unit: 2, server: 2, term: 1 },
    ],
    candidacies: [],
    faults: [],
    log: [],
    findings: [],
    checksMade: { 'one leader a term': 3 },
    coverage: { election: 2 },
    acknowledged: { acknowledged: rows.length, found: rows.length, lost: [] },
    money: [
      {
        ledger: 978,
        unit: 1,
        debitsPosted: 500n,
        creditsPosted: 500n,
        debitsPending: 20n,
        creditsPending: 20n,
      },
    ],
    ...change,
  };
}
