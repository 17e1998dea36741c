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
import { bytesOf } from '../../../ledger/words.ts';

/** Modulus of the checksum sums. It keeps the addition of a CRC exact in a double. */
const SUM_END = 2 ** 48;

/** Number of words of a transfer row that its CRC-32 covers. */
const TRANSFER_CRC_WORDS = TransferRowWord.crc;
const FAILED_ID_CRC_WORDS = FailedIdRowWord.timestamp + 2;

/**
 * Checksums (sums of CRC-32s) of the append-only tables of a replica's database. They don't depend
 * on how the rows were split into SQLite transactions. So a replica that receives only the newest
 * rows can verify that its older ones match the sender's too.
 */
export interface RowSums {
  /** Sum of the CRC-32s of all transfers, requested amounts, balance history and events. */
  readonly rowSum: number;
  /** Sum of the CRC-32s of the stored ids of failed transfers, which can never be used again. */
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
  return crcSum(rows, TRANSFER_ROW_WORDS, TRANSFER_CRC_WORDS);
}

export function requestedSum(rows: Uint32Array): number {
  return crcSum(rows, REQUESTED_ROW_WORDS, REQUESTED_ROW_WORDS);
}

export function historySum(rows: Uint32Array): number {
  return crcSum(rows, HISTORY_ROW_WORDS, HISTORY_ROW_WORDS);
}

export function eventsSum(rows: Uint32Array): number {
  return crcSum(rows, EVENT_ROW_WORDS, EVENT_ROW_WORDS);
}

export function burntSum(rows: Uint32Array): number {
  return crcSum(rows, FAILED_ID_ROW_WORDS, FAILED_ID_CRC_WORDS);
}

function crcSum(rows: Uint32Array, rowWords: number, crcWords: number): number {
  const bytes = bytesOf(rows);
  let sum = 0;
  for (let at = 0; at < rows.length; at += rowWords) {
    const from = at * WORD_BYTES;
    sum = (sum + crc32(bytes.subarray(from, from + crcWords * WORD_BYTES))) % SUM_END;
  }
  return sum;
}
