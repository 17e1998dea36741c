import type { Statement } from 'better-sqlite3';
import {
  AccountFlag,
  AccountWord,
  BALANCES_WORDS,
  HISTORY_EVERY,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  WORD_BYTES,
} from '../../../../ledger/layout.ts';
import type { HistoryBalances } from '../../../core/books/books.ts';
import { u64At } from '../../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { putId, u64Of } from '../file/columns.ts';
import { unsealRow } from '../file/sealed.ts';
import { HISTORY, timestampOf } from '../runs/entries.ts';
import { keyOf, type RunReader } from '../runs/reader.ts';
import { TIMESTAMP_MAX } from './stored-rows.ts';

/** The lower byte of an account's flags lies here in its row. */
const FLAGS_AT = AccountWord.codeAndFlags * WORD_BYTES + 2;

/** Reads the balances that accounts had, of which only some are stored. */
export class HistoryReader {
  readonly #file: CheckedFile;
  readonly #runs: RunReader;
  readonly #count: Statement;
  readonly #account: Statement;
  readonly #from: Statement;
  readonly #newest: Statement;

  constructor(file: CheckedFile, runs: RunReader) {
    this.#runs = runs;
    this.#file = file;
    const { database } = file;
    this.#account = database
      .prepare(`SELECT rowid, substr(row, ${FLAGS_AT} + 1, 1) FROM account_row WHERE id = ?`)
      .raw();
    this.#from = database
      .prepare(
        `SELECT timestamp FROM history WHERE account = ? AND timestamp >= ?
         ORDER BY timestamp LIMIT 1 OFFSET ?`,
      )
      .pluck()
      .safeIntegers();
    this.#count = database
      .prepare('SELECT count(*) FROM history WHERE account = ? AND timestamp >= ?')
      .pluck();
    this.#newest = database
      .prepare(
        `SELECT timestamp & 0xffffffff, timestamp >> 32, balances FROM history
         WHERE account = ? AND timestamp <= ? ORDER BY timestamp DESC LIMIT 1`,
      )
      .raw();
  }

  /**
   * Gives the timestamp of an entry of the account at or after `from`, with at least `rows` of the
   * account's rows in between, or null if the history is too short.
   */
  timestampFrom(accountId: Uint32Array, from: bigint, rows: number): bigint | null {
    if (from > TIMESTAMP_MAX) return null;
    const id = new Uint32Array(4);
    putId(id, 0, accountId, 0);
    return this.#reading(() => {
      const account = this.#account.get(id) as [rowid: number, flags: Uint8Array] | undefined;
      if (account === undefined) return null;
      const [rowid, flags] = account;
      const everyRow = (flags[0]! & AccountFlag.history) !== 0;
      const handle = rowid - 1;
      let skip = everyRow ? rows : Math.ceil(rows / HISTORY_EVERY);
      if (this.#runs.hasOlder('history')) {
        const older = this.#from.get(handle, from, skip) as bigint | undefined;
        if (older !== undefined) return older;
        if (skip > 0) skip -= this.#count.get(handle, from) as number;
      }
      const entry = this.#find(handle, from, TIMESTAMP_MAX, skip, false);
      return entry && timestampOf(HISTORY, entry, 0);
    });
  }

  /** Gives the account's newest entry at or before `timestamp`, or null. */
  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    const until = timestamp < TIMESTAMP_MAX ? timestamp : TIMESTAMP_MAX;
    return this.#reading(() => {
      const entry = until < 0n ? null : this.#find(handle, 0n, until, 0, true);
      if (entry === null) return this.#runs.hasOlder('history') ? this.#older(handle, until) : null;
      return {
        rowTimestamp: timestampOf(HISTORY, entry, 0),
        balances: entry.slice(HISTORY.keyWords),
      };
    });
  }

  #reading<T>(read: () => T): T {
    return this.#file.reading('history', () => this.#runs.reading(read));
  }

  #find(
    handle: number,
    from: bigint,
    to: bigint,
    skip: number,
    reversed: boolean,
  ): Uint32Array | null {
    const [low, high] = [keyOf([handle], from), keyOf([handle], to)];
    return this.#runs.find(HISTORY, { low, high, skip, limit: 1, reversed })[0] ?? null;
  }

  #older(handle: number, until: bigint): HistoryBalances | null {
    const found = this.#newest.get(handle, until);
    if (found === undefined) return null;
    const [lo, hi, blob] = found as [number, number, Uint8Array];
    const row = historyRow(handle, lo, hi, blob);
    if (row === null) {
      const name = `account ${handle} at ${u64Of(lo, hi)}`;
      throw this.#file.damage('history', `entry of ${name} fails its CRC-32`);
    }
    return {
      rowTimestamp: u64At(row, HistoryRowWord.rowTimestamp),
      balances: row.slice(HistoryRowWord.balances),
    };
  }
}

/** Puts a history row together from its columns. Gives null if its CRC-32 doesn't match. */
export function historyRow(
  handle: number,
  lo: number,
  hi: number,
  balances: Uint8Array,
): Uint32Array | null {
  if (balances.byteLength !== (BALANCES_WORDS + 1) * WORD_BYTES) return null;
  const sealed = new Uint32Array(HISTORY_ROW_WORDS + 1);
  sealed.set([lo, hi], HistoryRowWord.rowTimestamp);
  sealed[HistoryRowWord.handle] = handle;
  new Uint8Array(sealed.buffer).set(balances, HistoryRowWord.balances * WORD_BYTES);
  return unsealRow(new Uint8Array(sealed.buffer), HISTORY_ROW_WORDS);
}
