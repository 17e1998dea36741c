import type { Statement } from 'better-sqlite3';
import type { BooksImage } from '../../../../ledger/fold.ts';
import type { HistoryBalances, LookUp, ScanQuery } from '../../../core/books/books.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { openToRead } from '../file/connection.ts';
import { HistoryReader } from './history-reader.ts';
import { IdReader } from './id-reader.ts';
import { readImage } from './image-reader.ts';
import { NoteReader } from './note-reader.ts';
import { RowReader } from './row-reader.ts';
import { ScanReader } from './scan-reader.ts';

/** Reads one unit's file over a connection of its own, and checks everything that it reads. */
export class BooksReader {
  readonly notes: NoteReader;
  readonly #file: CheckedFile;
  readonly #rows: RowReader;
  readonly #scans: ScanReader;
  readonly #history: HistoryReader;
  readonly #index: Statement;
  readonly #ids: IdReader;

  constructor(file: string, open = openToRead) {
    this.#file = new CheckedFile(file, { open });
    this.notes = new NoteReader(this.#file);
    this.#rows = new RowReader(this.#file);
    this.#scans = new ScanReader(this.#file, this.#rows);
    this.#history = new HistoryReader(this.#file, this.#rows.runs);
    const { database } = this.#file;
    this.#index = database.prepare('SELECT applied_index FROM meta').pluck();
    this.#ids = new IdReader(this.#file, this.#rows.runs);
  }

  get file(): string {
    return this.#file.file;
  }

  index(): number {
    return this.#file.reading('meta', () => this.#index.get() as number);
  }

  transferCount(): number {
    const count = () =>
      this.#file.database.prepare('SELECT transfer_count FROM meta').pluck().get();
    return this.#file.reading('meta', count) as number;
  }

  image(): BooksImage {
    return readImage(this.#file, this.#rows, () => this.index());
  }

  lookUp(ids: Uint32Array): LookUp[] {
    return this.#rows.lookUp(ids);
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#rows.rowsAt(timestamps);
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.#rows.requestedAt(timestamps);
  }

  scan(query: ScanQuery): Uint32Array[] {
    return this.#scans.scan(query);
  }

  transferAt(timestamp: bigint): Uint32Array {
    return this.#rows.transferAt(timestamp);
  }

  historyTimestamp(accountId: Uint32Array, from: bigint, rows: number): bigint | null {
    return this.#history.timestampFrom(accountId, from, rows);
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    return this.#history.balancesAt(handle, timestamp);
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    return this.#ids.after(id, limit);
  }

  close(): void {
    this.#file.database.close();
  }
}
