import type { Database } from 'better-sqlite3';
import type { Horizon } from '../../../../ledger/horizon.ts';
import {
  BURNT_ROW_WORDS,
  BurntRowWord,
  HISTORY_ROW_WORDS,
  HistoryRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../../ledger/layout.ts';
import { KEPT_ID_WORDS } from '../../../core/books/base.ts';
import { hasOwnId, isTransfer, pick } from '../../../core/books/row.ts';
import { u64At } from '../../../core/words.ts';
import { indexBlockingRows } from '../file/blocking-rows.ts';
import { prepared } from '../file/prepared.ts';
import { isAppendOnly } from '../file/schema.ts';
import { burntSeal, sealRows } from '../file/sealed.ts';
import { IdRuns, keyOf } from '../ids/runs.ts';
import {
  HISTORY,
  historyEntries,
  IDS,
  swapOrder,
  transferEntries,
  USER_DATA_FIELDS,
} from '../runs/entries.ts';
import { RunWriter, taken } from '../runs/writer.ts';

/** So many ids of a commit are looked for in the tables of earlier formats. */
const CHECKED_IDS = 32;

/**
 * Writes what leads to rows: ids, user data and the history. From format 14 on they go into sorted
 * runs, and before into tables of their own. Burnt ids are always in transfer_id. Call `save`
 * before each commit. After an error, roll back and take a new one.
 */
export class BulkIndexes {
  readonly #database: Database;
  readonly #runs: RunWriter | null;

  constructor(database: Database, format: number) {
    this.#database = database;
    this.#runs = isAppendOnly(format) ? new RunWriter(database) : null;
  }

  insertTransfers(rows: Uint32Array): void {
    if (rows.length === 0) return;
    this.#assertNew(rows);
    indexBlockingRows(this.#database, rows);
    if (this.#runs === null) {
      this.#insertSingly(rows);
      return;
    }
    for (const [index, entries] of transferEntries(rows)) this.#runs.add(index, entries);
  }

  /** Of the rows behind a base only the retired ids are added, for `insertKeptIds` gets all others. */
  insertKept(rows: Uint32Array, horizon: Horizon): void {
    indexBlockingRows(this.#database, rows);
    for (const [index, all] of transferEntries(rows)) {
      const isRetired = (at: number) => horizon.retires(all.slice(at, at + 4).reverse(), 0);
      this.#runs!.add(index, index === IDS ? pick(all, IDS.entryWords, isRetired) : all);
    }
  }

  insertKeptIds(rows: Uint32Array): void {
    const entries = rows.slice();
    for (let at = 0; at < rows.length; at += KEPT_ID_WORDS) swapOrder(entries, at);
    this.#runs!.add(IDS, entries);
  }

  insertHistory(rows: Uint32Array): void {
    if (this.#runs !== null) {
      this.#runs.add(HISTORY, historyEntries(rows));
      return;
    }
    const insert = prepared(this.#database, 'INSERT INTO history VALUES (?, ?, ?)');
    for (let at = 0; at < rows.length; at += HISTORY_ROW_WORDS) {
      const row = sealRows(rows.subarray(at, at + HISTORY_ROW_WORDS), HISTORY_ROW_WORDS);
      const timestamp = u64At(row, HistoryRowWord.rowTimestamp);
      insert.run(row[HistoryRowWord.handle], timestamp, row.subarray(HistoryRowWord.balances));
    }
  }

  insertBurnt(rows: Uint32Array): void {
    if (rows.length === 0) return;
    const insert = prepared(this.#database, 'INSERT INTO transfer_id VALUES (?, ?, ?)');
    const entries = new Uint32Array((rows.length / BURNT_ROW_WORDS) * IDS.entryWords);
    for (let at = 0, to = 0; at < rows.length; at += BURNT_ROW_WORDS, to += IDS.entryWords) {
      insert.run(keyOf(rows, at), u64At(rows, at + BurntRowWord.timestamp), burntSeal(rows, at));
      for (let word = 0; word < IDS.valueWords; word++) entries[to + word] = rows[at + 3 - word]!;
    }
    this.#runs?.assertNew(IDS, entries);
    const some = rows.subarray(0, CHECKED_IDS * BURNT_ROW_WORDS);
    if (new IdRuns(this.#database).timestampsOf(some, BURNT_ROW_WORDS).some(Boolean)) taken(IDS);
  }

  save(transferCount: number): void {
    this.#runs?.save(transferCount);
  }

  /** The machine admits no id twice. Checking that for all would cost a read for each random id. */
  #assertNew(rows: Uint32Array): void {
    const find = prepared(this.#database, 'SELECT 1 FROM transfer_id WHERE id = ?');
    const step = Math.ceil(rows.length / TRANSFER_ROW_WORDS / CHECKED_IDS) * TRANSFER_ROW_WORDS;
    const ids: number[] = [];
    for (let at = 0; at < rows.length; at += step) {
      if (!hasOwnId(rows, at)) continue;
      if (find.get(keyOf(rows, at)) !== undefined) taken(IDS);
      ids.push(...rows.subarray(at, at + 4));
    }
    if (new IdRuns(this.#database).timestampsOf(Uint32Array.from(ids), 4).some(Boolean)) taken(IDS);
  }

  /** Earlier releases expect the user data of a crossing's far side too. */
  #insertSingly(rows: Uint32Array): void {
    const insertId = prepared(this.#database, 'INSERT INTO transfer_id VALUES (?, ?, 0)');
    const insertValue = prepared(this.#database, 'INSERT INTO user_data VALUES (?, ?, ?)');
    for (let at = 0; at < rows.length; at += TRANSFER_ROW_WORDS) {
      if (!isTransfer(rows, at)) continue;
      const timestamp = u64At(rows, at + TransferRowWord.rowTimestamp);
      if (hasOwnId(rows, at)) insertId.run(keyOf(rows, at), timestamp);
      for (const { bits, word } of USER_DATA_FIELDS) {
        const value = userDataBytes(rows, at + word, bits);
        if (value !== null) insertValue.run(bits, value, timestamp);
      }
    }
  }
}

/** Gives a field as the table user_data has it, or null if it is zero. */
export function userDataBytes(rows: Uint32Array, at: number, bits: number): Buffer | null {
  let any = 0;
  for (let word = 0; word < bits / 32; word++) any |= rows[at + word]!;
  return any === 0 ? null : Buffer.from(rows.slice(at, at + bits / 32).buffer).reverse();
}
