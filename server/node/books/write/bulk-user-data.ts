import type { Database, Statement } from 'better-sqlite3';
import {
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import { isTransfer } from '../../../core/books/row.ts';
import {
  copyNumber,
  ID_BYTES,
  idOrder,
  NUMBER_BYTES,
  numberAt,
  putId,
  putNumber,
} from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';

const ID_WORDS = ID_BYTES / WORD_BYTES;
const NUMBER_WORDS = NUMBER_BYTES / WORD_BYTES;

/**
 * `bits` is the value of the column user_data.bits, and `word` the place of the field in a
 * transfer's record.
 */
export const USER_DATA_FIELDS = [
  { bits: 128, word: TransferWord.userData128 },
  { bits: 64, word: TransferWord.userData64 },
  { bits: 32, word: TransferWord.userData32 },
] as const;

/**
 * The fields of user data lie side by side, so one look at these words tells whether there is any.
 */
const FIRST_WORD = TransferWord.userData128;
const WORDS = TransferWord.userData32 + 1 - FIRST_WORD;

/**
 * Gives the SQL for value i of a column of user data. Values are as wide as ids, with the narrow
 * ones at the front.
 */
export function valueAt(parameter: string): string {
  return `substr(:${parameter}, i * ${ID_BYTES} + 1, :bits / 8)`;
}

const INSERT = `INSERT INTO user_data (bits, value, timestamp)
  SELECT :bits, ${valueAt('values')}, ${numberAt('timestamps')}
  FROM temp.numbers WHERE i < :count`;

/** Transfers without user data cost this index nothing. */
export class BulkUserData {
  readonly #insert: Statement;

  constructor(database: Database) {
    this.#insert = database.prepare(INSERT);
  }

  /** The rows may be of any leg: those that are no transfers are left out. */
  insert(rows: Uint32Array): void {
    const offsets = rowsWithUserData(rows);
    if (offsets.length === 0) return;
    for (const { bits, word } of USER_DATA_FIELDS) this.#insertField(rows, offsets, bits, word);
  }

  #insertField(rows: Uint32Array, offsets: readonly number[], bits: number, word: number): void {
    const { values, timestamps, total } = userDataColumns(rows, offsets, bits, word);
    // Rows in order of their values meet each page of the index once, which is several times
    // faster.
    const order = idOrder(values, ID_WORDS, total);
    const ids = new Uint32Array(Math.min(total, NUMBERS) * ID_WORDS);
    const numbers = new Uint32Array(Math.min(total, NUMBERS) * NUMBER_WORDS);
    for (let from = 0; from < total; from += NUMBERS) {
      const count = Math.min(NUMBERS, total - from);
      for (let i = 0; i < count; i++) {
        putId(ids, i, values, order[from + i]! * ID_WORDS);
        copyNumber(numbers, i, timestamps, order[from + i]!);
      }
      this.#insert.run({ bits, values: ids, timestamps: numbers, count });
    }
  }
}

/**
 * The entries of one field in the index of user data. Each value is four words long, with narrow
 * values in the highest words.
 */
export interface UserDataColumns {
  readonly total: number;
  readonly values: Uint32Array;
  /** `putNumber` has written these timestamps. */
  readonly timestamps: Uint32Array;
  /** Each offset is the place of an entry's row among the rows. */
  readonly offsets: readonly number[];
}

/**
 * Gives the offsets of transfers that have user data. Most have none, so each row gets one look.
 */
export function rowsWithUserData(rows: Uint32Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
    if (isZero(rows, at + FIRST_WORD, WORDS) || !isTransfer(rows, at)) continue;
    found.push(at);
  }
  return found;
}

/**
 * Gives the entries for the values of this field that are not zero, of the rows at these offsets.
 */
export function userDataColumns(
  rows: Uint32Array,
  offsets: readonly number[],
  bits: number,
  word: number,
): UserDataColumns {
  const width = bits / 32;
  const found = offsets.filter((at) => !isZero(rows, at + word, width));
  const values = new Uint32Array(found.length * ID_WORDS);
  const timestamps = new Uint32Array(found.length * NUMBER_WORDS);
  for (const [row, at] of found.entries()) {
    const value = rows.subarray(at + word, at + word + width);
    values.set(value, (row + 1) * ID_WORDS - width);
    const timestamp = at + TransferRowWord.rowTimestamp;
    putNumber(timestamps, row, rows[timestamp]!, rows[timestamp + 1]!);
  }
  return { values, timestamps, total: found.length, offsets: found };
}

function isZero(words: Uint32Array, at: number, count: number): boolean {
  for (let word = at; word < at + count; word++) if (words[word] !== 0) return false;
  return true;
}
