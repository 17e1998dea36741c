import type { Statement } from 'better-sqlite3';
import { Leg, TRANSFER_ROW_WORDS, TransferRowWord } from '../../../../ledger/layout.ts';
import { isTransfer, legOf } from '../../../core/books/row.ts';
import { u64At } from '../../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { NUMBERS } from '../file/connection.ts';
import { StoredRows } from '../read/stored-rows.ts';
import { compare, putKey, USER_DATA, USER_DATA_FIELDS } from '../runs/entries.ts';
import { userDataBytes } from '../write/bulk-indexes.ts';
import { checkedAfter, type RowChunk, rowName } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';
import type { RunCheck } from './runs.ts';

const TABLE = 'user_data';
const ZERO = new Uint32Array(4);

const FIND = 'SELECT 1 FROM user_data WHERE bits = ? AND value = ? AND timestamp = ?';

/**
 * The order is that of the key. It begins with the width of the field, so that a few entries never
 * hide among many.
 */
const ALL = `SELECT bits, value, timestamp FROM user_data WHERE (bits, value, timestamp) > (?, ?, ?)
  ORDER BY bits, value, timestamp LIMIT ${NUMBERS}`;

type Entry = [bits: bigint, value: Uint8Array, timestamp: bigint];

/** Checks that every transfer with user data is found by it, and that there is no other entry. */
export class UserDataCheck {
  readonly #file: CheckedFile;
  readonly #runs: RunCheck;
  readonly #find: Statement;
  #expected = 0;

  constructor(file: CheckedFile, runs: RunCheck) {
    this.#file = file;
    this.#runs = runs;
    this.#find = file.database.prepare(FIND).pluck();
  }

  check({ rows }: RowChunk): void {
    for (const { bits, word } of USER_DATA_FIELDS) {
      const index = USER_DATA[bits];
      const key = new Uint32Array(index.keyWords);
      for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
        if (!isTransfer(rows, at)) continue;
        putKey(index, rows, at, word, key, 0);
        if (compare(key, 0, ZERO, 0, index.valueWords) === 0) continue;
        // The far side of a crossing has an entry only if it was written before format 14.
        const isOptional = this.#runs.hasRuns && legOf(rows, at) === Leg.far;
        const isInRun = !isOptional && this.#runs.find(index, key) !== undefined;
        const value = isInRun ? null : userDataBytes(rows, at + word, bits);
        if (value === null || this.#isInTable(bits, value, rows, at)) this.#expected += 1;
        else if (!isOptional) {
          const name = `user_data_${bits} ${value.toString('hex')}`;
          differ(TABLE, name, `an entry for ${rowName(rows, at)}`, 'no entry');
        }
      }
    }
  }

  finish(): void {
    const count = this.#file.database
      .prepare('SELECT count(*) FROM user_data WHERE timestamp > ?')
      .pluck();
    const after = checkedAfter(this.#file);
    let found = this.#file.reading(TABLE, () => count.get(after) as number);
    for (const index of Object.values(USER_DATA)) found += this.#runs.count(index);
    if (found !== this.#expected) this.#nameLost(after);
    mustEqual(TABLE, 'number of entries', this.#expected, found);
  }

  #isInTable(bits: number, value: Buffer, rows: Uint32Array, at: number): boolean {
    const timestamp = BigInt.asIntN(64, u64At(rows, at + TransferRowWord.rowTimestamp));
    return this.#file.reading(TABLE, () => this.#find.get(bits, value, timestamp)) !== undefined;
  }

  /**
   * There are more entries than there is user data. This names the first one without a transfer.
   */
  #nameLost(after: bigint): void {
    const next = this.#file.database.prepare(ALL).raw().safeIntegers();
    const rows = new StoredRows(this.#file);
    let last: readonly [bigint, Uint8Array, bigint] = [-(2n ** 63n), new Uint8Array(0), 0n];
    for (;;) {
      const all = this.#file.reading(TABLE, () => next.all(...last)) as Entry[];
      if (all.length === 0) return;
      for (const [bits, value, timestamp] of all) {
        if (timestamp > after && !isOf(Number(bits), value, rows.at(timestamp))) {
          const key = `user_data_${bits} ${Buffer.from(value).toString('hex')}`;
          differ(TABLE, key, `no entry for row ${timestamp}`, 'an entry');
        }
        last = [bits, value, timestamp];
      }
    }
  }
}

function isOf(bits: number, value: Uint8Array, row: Uint32Array | null): boolean {
  const field = USER_DATA_FIELDS.find((each) => each.bits === bits);
  if (field === undefined || row === null || !isTransfer(row)) return false;
  return userDataBytes(row, field.word, bits)?.equals(value) ?? false;
}
