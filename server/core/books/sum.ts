import { crc32 } from 'node:zlib';
import {
  EVENT_ROW_WORDS,
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  HISTORY_ROW_WORDS,
  REQUESTED_ROW_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  WORD_BYTES,
} from '../../../ledger/layout.ts';

/** Sums stay below this, so that adding a CRC to one is exact in a double. */
const SUM_END = 2 ** 48;

/** The CRC-32 of a row covers this many words, as the books store it. */
const TRANSFER_CRC_WORDS = TransferRowWord.crc;
const FAILED_ID_CRC_WORDS = FailedIdRowWord.timestamp + 2;

/**
 * Tells whether two books have the same rows of the kinds that never change, by the sum of their
 * CRC-32s. The sum doesn't depend on how the rows were split into folds. So a replica that lacks
 * the newest rows can prove, from what it gets, that all older ones are the same.
 */
export interface RowSums {
  /** The sum covers transfers, requested amounts, history and events. */
  readonly rowSum: number;
  readonly burntSum: number;
}

export const NO_ROW_SUMS: RowSums = { rowSum: 0, burntSum: 0 };

export function addSums(sum: number, a: number, b = 0, c = 0, d = 0): number {
  return (((sum + a) % SUM_END) + b + c + d) % SUM_END;
}

export function subtractSum(sum: number, part: number): number {
  return (sum - part + SUM_END) % SUM_END;
}

export function transfersSum(rows: Uint32Array): number {
  return sumOf(rows, TRANSFER_ROW_WORDS, TRANSFER_CRC_WORDS);
}

export function requestedSum(rows: Uint32Array): number {
  return sumOf(rows, REQUESTED_ROW_WORDS, REQUESTED_ROW_WORDS);
}

export function historySum(rows: Uint32Array): number {
  return sumOf(rows, HISTORY_ROW_WORDS, HISTORY_ROW_WORDS);
}

export function eventsSum(rows: Uint32Array): number {
  return sumOf(rows, EVENT_ROW_WORDS, EVENT_ROW_WORDS);
}

export function burntSum(rows: Uint32Array): number {
  return sumOf(rows, FAILED_ID_ROW_WORDS, FAILED_ID_CRC_WORDS);
}

function sumOf(rows: Uint32Array, rowWords: number, crcWords: number): number {
  const bytes = new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength);
  let sum = 0;
  for (let at = 0; at < rows.length; at += rowWords) {
    const from = at * WORD_BYTES;
    sum = (sum + crc32(bytes.subarray(from, from + crcWords * WORD_BYTES))) % SUM_END;
  }
  return sum;
}
