import {
  COMPLETE_ITEM_WORDS,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  SUB_BATCH_HEADER_WORDS,
  SubBatchWord,
  TransferFlag,
  TransferWord,
} from '../../../ledger/layout.ts';
import type { Machine } from '../../../ledger/machine/machine.ts';
import { resolves } from '../../../ledger/row-kind.ts';
import { copy, isMax, isZero } from '../../../ledger/u128.ts';
import { READ_ROWS_MAX } from '../limits.ts';
import { concat, putU64, u64At } from '../words.ts';

const POSTS = TransferFlag.postPendingTransfer << 16;

/**
 * A query tells how long crossings must have been open at least (u64, ns), how many are wanted at
 * most, and a zero word.
 */
export const CROSSINGS_QUERY_WORDS = 4;
export const CrossingsQueryWord = { minAgeNs: 0, limit: 2 } as const;

/** The answer has a row for each crossing. */
export const CROSSING_WORDS = RECORD_WORDS + 8;
export const CrossingWord = {
  record: 0,
  homeUnit: RECORD_WORDS,
  farUnit: RECORD_WORDS + 1,
  /** This is 1 once the leader has the far unit's decision, which has yet to be completed. */
  isDecided: RECORD_WORDS + 2,
  /** The age is a u64, in ns. */
  age: RECORD_WORDS + 4,
} as const;

/** Tells why a peer's query must not be taken, or returns null. */
export function crossingsQueryProblem(query: Uint32Array): string | null {
  if (query.length !== CROSSINGS_QUERY_WORDS) return 'no query of crossings';
  const limit = query[CrossingsQueryWord.limit]!;
  return limit >= 1 && limit <= READ_ROWS_MAX ? null : `its limit is ${limit}`;
}

type Crossings = Pick<Machine, 'unit' | 'openCrossingCount' | 'openCrossings'>;

/**
 * Tells how many crossings of the unit are open, and how old the oldest is in ns; its age is 0 if
 * there is none.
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
 * Lists the unit's open crossings, oldest first. `completes` are its leader's complete sub-batches
 * that are not applied yet.
 */
export function listOpenCrossings(
  machine: Crossings,
  completes: readonly Uint32Array[],
  nowNs: bigint,
  query: Uint32Array,
): Uint32Array {
  const minAgeNs = u64At(query, CrossingsQueryWord.minAgeNs);
  const limit = query[CrossingsQueryWord.limit]!;
  // Crossings to one far unit are in order of age.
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
 * The record is a post or void in a chain that is to take all that was reserved, and doesn't say
 * how much that is.
 */
function takesAll(record: Uint32Array): boolean {
  const isPost = (record[TransferWord.codeAndFlags]! & POSTS) !== 0;
  return resolves(record) && (isPost ? isMax : isZero)(record, TransferWord.amount);
}

/** The age counts since the unit opened the crossing, which may be ahead of the clock. */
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
