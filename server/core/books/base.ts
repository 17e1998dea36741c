/**
 * Archiving deletes a unit's rows up to some time (the horizon), and a summary (the base) replaces
 * them. It has their counts and checksums, the audit-log data that ledger/audit/base.ts computes,
 * and the count and checksum of the older rows that are kept. Every replica computes the same base
 * for a horizon.
 */
import { crc32 } from 'node:zlib';
import {
  type BasePart,
  baseContentOf,
  baseImageOf,
  type StoredBase,
} from '../../../ledger/audit/base.ts';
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

/**
 * The summary that replaces a unit's archived and deleted rows. Its counts and checksums are as of
 * `horizon`, the cluster-wide snapshot up to which transfers are archived.
 */
export interface BooksBase extends Readonly<Record<(typeof COUNTS)[number], number>> {
  readonly horizon: Horizon;
  /**
   * Timestamp of the oldest cross-shard transfer that this shard had started but not finished at
   * the archive cut-off. Archiving keeps all remittance information (notes) from then on. It is
   * ignored if the cut-off has its own retention rule for notes of transfers in other shards
   * (REMOTE_NOTES).
   */
  readonly notesFrom: bigint;
}

export const BASE_WORDS = HORIZON_WORDS + 2 + 2 * COUNTS.length;
/**
 * Size of the entry that keeps an archived transfer's id from being reused: 4 words of id, then 2
 * of the time of booking.
 */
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

/**
 * Returns the Raft log index of the archive cut-off: the entry at which the replica recorded the
 * balances with which its archive ends. No later entry has booked anything that is archived.
 */
export function sealIndexOf(stored: StoredBase): number {
  return readSafeU64(baseContentOf(stored, baseImageOf(stored)), SealWord.index);
}

function countAt(i: number): number {
  return HORIZON_WORDS + 2 + 2 * i;
}

/**
 * Serializes the summary records that the audit log keeps of its archived period. Each becomes its
 * kind, snapshot number (epoch), `number` (u64) and length, followed by its words.
 */
export function encodeBaseParts(parts: readonly BasePart[]): Uint32Array {
  return concat(
    parts.flatMap(({ kind, epoch, number, words }) => [
      Uint32Array.of(kind, epoch, number, number / 2 ** 32, words.length),
      words,
    ]),
  );
}

/**
 * Parses the audit log's summary records of its archived period, as serialized by
 * `encodeBaseParts`.
 */
export function* decodeBaseParts(rows: Uint32Array): Generator<BasePart> {
  for (let at = 0; at < rows.length; at += PART_HEAD_WORDS + rows[at + 4]!) {
    const words = rows.subarray(at + PART_HEAD_WORDS, at + PART_HEAD_WORDS + rows[at + 4]!);
    yield { kind: rows[at]!, epoch: rows[at + 1]!, number: readSafeU64(rows, at + 2), words };
  }
}

/**
 * Count and order-independent checksum of the rows that are old enough to be archived, but are
 * exempt from deletion.
 */
export class KeptTotals {
  keptCount = 0;
  keptSum = 0;

  /**
   * Adds rows of `rowWords` words each. Pass 1 for variable-length remittance information (notes):
   * only their headers are summed, because their content may be erased.
   */
  add(rows: Uint32Array, rowWords: number): void {
    for (let at = 0; at < rows.length; at = rowWords === 1 ? noteEnd(rows, at) : at + rowWords) {
      const end = at + (rowWords === 1 ? NOTE_BODY_WORDS : rowWords);
      this.keptSum = addSums(this.keptSum, crc32(rows.subarray(at, end)));
      this.keptCount += 1;
    }
  }
}
