import type { FaultRecord } from '../../plan/plan.ts';
import type { RunRecord } from '../../run/record.ts';
import { PLAN, recordOf, steady, type TestRequest } from './records.ts';

/**
 * Requests of a run without faults: 2 units each get one every 20 ms for 4 s, and answer in 5 ms.
 */
export const HEALTHY: readonly TestRequest[] = [
  ...steady(1, 0, 4_000, 20, 5),
  ...steady(2, 0, 4_000, 20, 5),
];

/**
 * A sample failover. Zone hz1 is lost at 1,000 ms and returns at 2,500. Unit 1 has a new leader at
 * 1,400, books again at 1,450, and is slower until it fails back at 3,000.
 */
export const FAILOVER_ROWS: readonly TestRequest[] = HEALTHY.map((row) => {
  if (row.unit !== 1 || row.due < 1_000 || row.due >= 3_000) return row;
  if (row.due < 1_450) return { ...row, done: 1_450, retries: 1 };
  return { ...row, done: row.due + 25 };
});

export function faultSeen(change: Partial<FaultRecord> = {}): FaultRecord {
  return { atMs: 1_000, endedMs: 2_500, unitsHit: [1], text: 'hz1 goes', bit: true, ...change };
}

export function failover(change: Partial<RunRecord> = {}): RunRecord {
  return recordOf(FAILOVER_ROWS, {
    plan: {
      ...PLAN,
      faults: [{ atMs: 1_000, forMs: 1_500, what: { kind: 'crash', at: { zone: 'hz1' } } }],
    },
    faults: [faultSeen()],
    candidacies: [{ atMs: 1_320, unit: 1, server: 2, term: 2 }],
    leaders: [
      { atMs: 0, unit: 1, server: 1, term: 1 },
      { atMs: 0, unit: 2, server: 2, term: 1 },
      { atMs: 1_001, unit: 1, server: 0, term: 2 },
      { atMs: 1_400, unit: 1, server: 2, term: 2 },
      { atMs: 3_000, unit: 1, server: 1, term: 3 },
    ],
    ...change,
  });
}
