import type { Database } from 'better-sqlite3';
import type { Horizon } from '../../../ledger/horizon.ts';
import {
  FAILED_ID_ROW_WORDS,
  FailedIdRowWord,
  TRANSFER_ROW_WORDS,
} from '../../../ledger/layout.ts';
import { KEPT_ID_WORDS } from '../../core/books/base.ts';
import { filterRows, hasOwnId } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { indexBlockingRows } from '../file/blocking-rows.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { idBlob } from '../file/columns.ts';
import { failedIdCrc } from '../file/with-crc.ts';
import { HISTORY, historyEntries, IDS, swapOrder, transferEntries } from '../runs/entries.ts';
import type { WriteSizes } from '../runs/sizes.ts';
import { duplicate, RunWriter } from '../runs/writer.ts';

/**
 * Number of a commit's transfers that are spot-checked for reusing the id of a failed transfer,
 * which is forbidden.
 */
const CHECKED_IDS = 32;

/**
 * Writes the indexes of transfers by id and user data and of past balances into LSM runs, and the
 * tombstones of failed transfer ids into their table. Call `save` before each commit. After an
 * error, roll back and create a new instance.
 */
export class BulkIndexes {
  readonly #database: Database;
  readonly #runs: RunWriter;

  constructor(database: Database, sizes: WriteSizes, pinnedBelow = 0) {
    this.#database = database;
    this.#runs = new RunWriter(database, sizes, pinnedBelow);
  }

  insertTransfers(rows: Uint32Array): void {
    if (rows.length === 0) return;
    this.#assertNew(rows);
    indexBlockingRows(this.#database, rows);
    for (const [index, entries] of transferEntries(rows)) this.#runs.add(index, entries);
  }

  /**
   * Indexes old transfers from a snapshot that archiving exempts from deletion. The index of ids
   * gets only ids that are too old for any new transfer to use (retired), because the snapshot
   * sends all other ids separately.
   */
  insertKept(rows: Uint32Array, horizon: Horizon): void {
    indexBlockingRows(this.#database, rows);
    for (const [index, all] of transferEntries(rows)) {
      const isRetired = (at: number) => horizon.retires(all.slice(at, at + 4).reverse(), 0);
      this.#runs.add(index, index === IDS ? filterRows(all, IDS.entryWords, isRetired) : all);
    }
  }

  insertKeptIds(rows: Uint32Array): void {
    const entries = rows.slice();
    for (let at = 0; at < rows.length; at += KEPT_ID_WORDS) swapOrder(entries, at);
    this.#runs.add(IDS, entries);
  }

  insertHistory(rows: Uint32Array): void {
    this.#runs.add(HISTORY, historyEntries(rows));
  }

  insertFailedId(rows: Uint32Array): void {
    if (rows.length === 0) return;
    const failed = tableOf(this.#database, 'transfer_id');
    const entries = new Uint32Array((rows.length / FAILED_ID_ROW_WORDS) * IDS.entryWords);
    for (let at = 0, to = 0; at < rows.length; at += FAILED_ID_ROW_WORDS, to += IDS.entryWords) {
      failed.insert(
        idBlob(rows, at),
        u64At(rows, at + FailedIdRowWord.timestamp),
        failedIdCrc(rows, at),
      );
      for (let word = 0; word < IDS.valueWords; word++) entries[to + word] = rows[at + 3 - word]!;
    }
    this.#runs.assertNew(IDS, entries);
  }

  save(transferCount: number): void {
    this.#runs.save(transferCount);
  }

  /**
   * Spot-checks that no transfer in `rows` reuses the id of a failed transfer. The state machine
   * already rules that out, and checking all would cost a read per random id.
   */
  #assertNew(rows: Uint32Array): void {
    const failed = tableOf(this.#database, 'transfer_id');
    const step = Math.ceil(rows.length / TRANSFER_ROW_WORDS / CHECKED_IDS) * TRANSFER_ROW_WORDS;
    for (let at = 0; at < rows.length; at += step) {
      if (!hasOwnId(rows, at)) continue;
      if (failed.get(idBlob(rows, at)) !== undefined) duplicate(IDS);
    }
  }
}
