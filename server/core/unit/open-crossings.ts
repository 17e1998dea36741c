import { isPost } from '../../../ledger/fields.ts';
import {
  COMPLETE_ITEM_WORDS,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { copy, isMax, isZero } from '../../../ledger/u128.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { concat, putU64, u64At } from '../words.ts';

/**
 * Size of a query for unfinished cross-unit transfers (crossings): their minimum age (u64, ns), the
 * maximum number of rows, and a zero word.
 */
export const CROSSINGS_QUERY_WORDS = 4;
export const CrossingsQueryWord = { minAgeNs: 0, limit: 2 } as const;

/**
 * Size of one row in the list of unfinished cross-unit transfers (crossings). `CrossingWord` has
 * its fields.
 */
export const CROSSING_WORDS = RECORD_WORDS + 8;
export const CrossingWord = {
  record: 0,
  homeUnit: RECORD_WORDS,
  farUnit: RECORD_WORDS + 1,
  /**
   * 1 if the other unit has already booked or refused the transfer, and this unit's leader knows
   * that but has not applied it yet. Otherwise 0.
   */
  isDecided: RECORD_WORDS + 2,
  /** Time since the transfer was opened: a u64, in ns. */
  age: RECORD_WORDS + 4,
} as const;

/**
 * Returns why a peer's query for open cross-unit transfers is malformed, or null if it is valid.
 */
export function crossingsQueryProblem(query: Uint32Array): string | null {
  if (query.length !== CROSSINGS_QUERY_WORDS) return 'no query of crossings';
  const limit = query[CrossingsQueryWord.limit]!;
  return limit >= 1 && limit <= READ_ROWS_MAX ? null : `its limit is ${limit}`;
}

type Crossings = Pick<Machine, 'unit' | 'openCrossingCount' | 'openCrossings'>;

/**
 * Returns the number of the unit's unfinished cross-unit transfers, and the age of the oldest in ns
 * (0 if there is none).
 */
export function openSummary(machine: Crossings, nowNs: bigint): { count: number; ageNs: bigint } {
  const first = machine.openCrossings(1);
  let ageNs = 0n;
  for (let at = 0; at < first.length; at += OPEN_ROW_WORDS) {
    const age = ageOf(first, at, nowNs);
    if (age > ageNs) ageNs = age;
  }
  return { count: machine.openCrossingCount, ageNs };
}

/**
 * Lists the unit's cross-unit transfers in flight, oldest first. `completes` are the log commands
 * with the other units' decisions that the leader has not applied yet. They show which transfers
 * are already decided.
 */
export function listOpenCrossings(
  machine: Crossings,
  completes: readonly Uint32Array[],
  nowNs: bigint,
  query: Uint32Array,
): Uint32Array {
  const minAgeNs = u64At(query, CrossingsQueryWord.minAgeNs);
  const limit = query[CrossingsQueryWord.limit]!;
  // The crossings to each other unit are in order of age, so `limit` from each is enough.
  const open = machine.openCrossings(limit);
  const found: { readonly at: number; readonly ageNs: bigint }[] = [];
  for (let at = 0; at < open.length; at += OPEN_ROW_WORDS) {
    const ageNs = ageOf(open, at, nowNs);
    if (ageNs >= minAgeNs) found.push({ at, ageNs });
  }
  found.sort((a, b) => (a.ageNs === b.ageNs ? a.at - b.at : a.ageNs > b.ageNs ? -1 : 1));
  const decided = decidedOf(completes);
  return concat(
    found.slice(0, limit).map(({ at, ageNs }) => {
      const row = new Uint32Array(CROSSING_WORDS);
      const record = at + OpenRowWord.record;
      row.set(open.subarray(record, record + RECORD_WORDS), CrossingWord.record);
      if (takesAll(row)) copy(open, at + OpenRowWord.released, row, TransferWord.amount);
      row[CrossingWord.homeUnit] = machine.unit;
      row[CrossingWord.farUnit] = open[at + OpenRowWord.farUnit]!;
      const key = keyOf(row[CrossingWord.farUnit]!, open, at + OpenRowWord.sequence);
      row[CrossingWord.isDecided] = decided.has(key) ? 1 : 0;
      putU64(row, CrossingWord.age, ageNs);
      return row;
    }),
  );
}

/**
 * Whether the record is a post or void of the whole pending amount, and so does not state that
 * amount itself.
 */
function takesAll(record: Uint32Array): boolean {
  return resolves(record) && (isPost(record) ? isMax : isZero)(record, TransferWord.amount);
}

/**
 * Returns the time in ns since the unit opened the cross-unit transfer, or 0 if its timestamp is
 * ahead of the clock.
 */
function ageOf(rows: Uint32Array, at: number, nowNs: bigint): bigint {
  const openedNs = u64At(rows, at + OpenRowWord.openedAt);
  return nowNs > openedNs ? nowNs - openedNs : 0n;
}

function decidedOf(completes: readonly Uint32Array[]): ReadonlySet<string> {
  const decided = new Set<string>();
  for (const words of completes) {
    const end = SUB_BATCH_HEADER_WORDS + words[SubBatchWord.count]! * COMPLETE_ITEM_WORDS;
    for (let at = SUB_BATCH_HEADER_WORDS; at < end; at += COMPLETE_ITEM_WORDS) {
      decided.add(keyOf(words[SubBatchWord.unit]!, words, at));
    }
  }
  return decided;
}

function keyOf(farUnit: number, words: Uint32Array, sequenceAt: number): string {
  return `${farUnit}/${u64At(words, sequenceAt)}`;
}
