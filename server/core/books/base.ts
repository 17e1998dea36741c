/**
 * The base of some books is the newest horizon behind which they may delete. It stands in for the
 * rows that are gone: it has their counts and sums, the parts that ledger/audit/base.ts makes, and
 * the count and sum of all that is kept. Every replica computes the same base for a horizon.
 */
import { crc32 } from 'node:zlib';
import { type BasePart, contentOf, imageOf, type StoredBase } from '../../../ledger/audit/base.ts';
import { HORIZON_WORDS, Horizon } from '../../../ledger/horizon.ts';
import { SealWord } from '../../../ledger/layout.ts';
import { NOTE_BODY_WORDS, noteEnd } from '../../../ledger/note.ts';
import { readSafeU64, readU64, writeSafeU64, writeU64 } from '../../../ledger/words.ts';
import { concat } from '../words.ts';
import { addSums } from './sum.ts';

const COUNTS = [
  'sealEpoch',
  'accountCount',
  'keyGeneration',
  'transferCount',
  'requestedCount',
  'eventCount',
  'rowSum',
  'keptCount',
  'keptSum',
] as const;

/** The counts are those that the books had at the horizon's seal. */
export interface BooksBase extends Readonly<Record<(typeof COUNTS)[number], number>> {
  readonly horizon: Horizon;
  /**
   * A horizon without the rule REMOTE_NOTES keeps all notes from this timestamp on, because some of
   * their transfers were on the way at the seal.
   */
  readonly notesFrom: bigint;
}

export const BASE_WORDS = HORIZON_WORDS + 2 + 2 * COUNTS.length;
/** An id whose row is deleted has its four words, and then the timestamp of that row. */
export const KEPT_ID_WORDS = 6;
const PART_HEAD_WORDS = 5;

export function encodeBase(base: BooksBase): Uint32Array {
  const words = new Uint32Array(BASE_WORDS);
  words.set(base.horizon.words);
  writeU64(words, HORIZON_WORDS, base.notesFrom);
  for (const [i, name] of COUNTS.entries()) writeSafeU64(words, countAt(i), base[name]);
  return words;
}

export function decodeBase(words: Uint32Array): BooksBase {
  const counts = COUNTS.map((name, i) => [name, readSafeU64(words, countAt(i))]);
  const notesFrom = readU64(words, HORIZON_WORDS);
  return { ...Object.fromEntries(counts), horizon: new Horizon(words), notesFrom };
}

/** No later entry of the unit's log has booked anything that lies behind the base. */
export function sealIndexOf(stored: StoredBase): number {
  return readSafeU64(contentOf(stored, imageOf(stored)), SealWord.index);
}

function countAt(i: number): number {
  return HORIZON_WORDS + 2 + 2 * i;
}

/** Each part has its kind, epoch, number (u64) and length, and then its words. */
export function encodeParts(parts: readonly BasePart[]): Uint32Array {
  return concat(
    parts.flatMap(({ kind, epoch, number, words }) => [
      Uint32Array.of(kind, epoch, number, number / 2 ** 32, words.length),
      words,
    ]),
  );
}

export function* partsIn(rows: Uint32Array): Generator<BasePart> {
  for (let at = 0; at < rows.length; at += PART_HEAD_WORDS + rows[at + 4]!) {
    const words = rows.subarray(at + PART_HEAD_WORDS, at + PART_HEAD_WORDS + rows[at + 4]!);
    yield { kind: rows[at]!, epoch: rows[at + 1]!, number: readSafeU64(rows, at + 2), words };
  }
}

/** Counts and sums up what is kept behind a base, in any order. */
export class KeptTotals {
  keptCount = 0;
  keptSum = 0;

  /** Notes have `rowWords` 1. Their content may be erased, so only their heads count. */
  add(rows: Uint32Array, rowWords: number): void {
    for (let at = 0; at < rows.length; at = rowWords === 1 ? noteEnd(rows, at) : at + rowWords) {
      const end = at + (rowWords === 1 ? NOTE_BODY_WORDS : rowWords);
      this.keptSum = addSums(this.keptSum, crc32(rows.subarray(at, end)));
      this.keptCount += 1;
    }
  }
}
