import {
  PendingRowWord,
  PendingState,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { equal } from '../../../ledger/u128.ts';
import type { LookUp } from '../../core/books/books.ts';
import { hasOwnId, isPendingTransfer } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { BaseReader } from '../file/base.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { putId, slice } from '../file/columns.ts';
import { requestedAt } from '../file/requested-rows.ts';
import { IDS, timestampOf } from '../runs/entries.ts';
import { RunReader } from '../runs/reader.ts';
import { PendingReader } from './pending-reader.ts';
import { type RowSpan, StoredRows } from './stored-rows.ts';

/**
 * Finds stored transfers by id or by booking time, and fills in the current state of those that are
 * pending transfers.
 */
export class RowReader {
  readonly pendings: PendingReader;
  readonly runs: RunReader;
  readonly archive: BaseReader;
  readonly #file: CheckedFile;
  readonly #stored: StoredRows;

  constructor(file: CheckedFile) {
    this.pendings = new PendingReader(file);
    this.runs = new RunReader(file.database);
    this.archive = new BaseReader(file.database);
    this.#file = file;
    this.#stored = new StoredRows(file);
  }

  lookUp(ids: Uint32Array): LookUp[] {
    const results: LookUp[] = new Array(ids.length / 4).fill(null);
    const read = (): void => {
      this.#lookUpFailedId(ids, results);
      this.#lookUpInRuns(ids, results);
    };
    this.#file.reading('transfer_id', () => this.runs.reading(read));
    return results;
  }

  #lookUpInRuns(ids: Uint32Array, results: LookUp[]): void {
    const low = new Uint32Array(IDS.keyWords);
    const high = new Uint32Array(IDS.keyWords).fill(0xffff_ffff);
    const search = { low, high, limit: 1, reversed: false };
    for (let at = 0; at < ids.length; at += 4) {
      if (results[at / 4] !== null) continue;
      for (let word = 0; word < 4; word++) low[word] = high[word] = ids[at + 3 - word]!;
      const [entry] = this.runs.find(IDS, search);
      if (entry === undefined) continue;
      results[at / 4] = this.#ofId(timestampOf(IDS, entry, 0), ids, at);
    }
  }

  #lookUpFailedId(ids: Uint32Array, results: LookUp[]): void {
    const failed = tableOf(this.#file.database, 'transfer_id');
    const key = new Uint32Array(4);
    const bytes = Buffer.from(key.buffer);
    for (let i = 0; i < results.length; i++) {
      putId(key, 0, ids, 4 * i);
      if (failed.get(bytes) !== undefined) results[i] = 'burnt';
    }
  }

  /**
   * Returns the stored transfer that was booked at `timestamp`. Throws a corruption error if it is
   * missing.
   */
  transferAt(timestamp: bigint): Uint32Array {
    const row = this.#stored.at(timestamp);
    if (row === null) throw this.#file.corrupt('transfer_row', `row ${timestamp} is missing`);
    return this.#withState(row);
  }

  /**
   * Returns the stored transfer that was booked at `timestamp`, or null if archiving has deleted
   * it. Throws if it is missing but too recent to be archived.
   */
  unlessDeleted(timestamp: bigint): Uint32Array | null {
    const row = this.#stored.at(timestamp);
    if (row !== null) return this.#withState(row);
    return timestamp <= this.archive.row ? null : this.transferAt(timestamp);
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return Array.from({ length: timestamps.length / 2 }, (_, i) => {
      const row = this.#stored.at(u64At(timestamps, 2 * i));
      return row && this.#withState(row);
    });
  }

  rowsWithin(span: RowSpan): Uint32Array[] {
    const rows = this.#stored.within(span);
    return Array.from({ length: rows.length / TRANSFER_ROW_WORDS }, (_, i) =>
      this.#withState(slice(rows, TRANSFER_ROW_WORDS, i, 1).slice()),
    );
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return requestedAt(this.#file, timestamps).map(
      (row) => row?.slice(RequestedRowWord.amount) ?? null,
    );
  }

  #withState(row: Uint32Array): Uint32Array {
    const pending = isPendingTransfer(row);
    row[TransferRowWord.pendingState] = pending ? this.#stateOf(row) : PendingState.none;
    return row;
  }

  /**
   * Returns the state of a pending transfer. A missing state is corruption, unless archiving is
   * about to delete the row too, which then counts as expired.
   */
  #stateOf(row: Uint32Array): number {
    const timestamp = u64At(row, TransferRowWord.rowTimestamp);
    const pending = this.pendings.rowAt(timestamp);
    if (pending !== null) return pending[PendingRowWord.state]!;
    const horizon = this.archive.base?.horizon;
    if (horizon?.archives(row, 0, PendingState.expired)) return PendingState.expired;
    throw this.#file.corrupt('pending_row', `row ${timestamp} is missing`);
  }

  /**
   * Loads the transfer that the index of ids found for `ids[at]`, by its booking time `timestamp`.
   * Returns 'archived' if it is deleted, and throws if it has another id.
   */
  #ofId(timestamp: bigint, ids: Uint32Array, at: number): LookUp {
    const row = this.unlessDeleted(timestamp);
    if (row === null) return 'archived';
    if (equal(row, 0, ids, at) && hasOwnId(row)) return row;
    throw this.#file.corrupt('run_block', `its row ${timestamp} has another id`);
  }
}
