import type { BooksImage } from '../../../ledger/write-batch.ts';
import type {
  AccountRowsQuery,
  HistoryBalances,
  LookUp,
  ScanQuery,
} from '../../core/books/books.ts';
import { corruptBooks, REPLICA_DIFFERS } from '../../core/books/corruption.ts';
import type { ReferencePage, ReferenceQuery } from '../../core/books/notes.ts';
import { isCorruption } from '../file/corruption.ts';
import type { BooksReader } from './reader.ts';

/**
 * Implements the read methods of `Books` (a unit's durable state) for servers and the simulator. A
 * read that meets corruption reports it to `recordCorruption`, which starts the repair.
 */
export abstract class SqlReads {
  abstract readonly corruption: string | null;

  /** The reader of the unit's SQLite file. Throws if the file can't be opened. */
  protected abstract get reader(): BooksReader;

  abstract recordCorruption(corruption: string): void;

  load(): BooksImage {
    if (this.corruption?.startsWith(REPLICA_DIFFERS)) throw corruptBooks(this.corruption);
    const image = this.reading(() => this.reader.image());
    return {
      ...image,
      accounts: this.#chunks(image.accounts),
      timeouts: this.#chunks(image.timeouts),
    };
  }

  lookUp(ids: Uint32Array): LookUp[] {
    return this.reading(() => this.reader.lookUp(ids));
  }

  rowsAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.reading(() => this.reader.rowsAt(timestamps));
  }

  accountTransfers(query: AccountRowsQuery): Uint32Array[] {
    return this.reading(() => this.reader.accountTransfers(query));
  }

  scan(query: ScanQuery): Uint32Array[] {
    return this.reading(() => this.reader.scan(query));
  }

  balancesAt(handle: number, timestamp: bigint): HistoryBalances | null {
    return this.reading(() => this.reader.balancesAt(handle, timestamp));
  }

  requestedAt(timestamps: Uint32Array): (Uint32Array | null)[] {
    return this.reading(() => this.reader.requestedAt(timestamps));
  }

  notesAt(keys: Uint32Array): (Uint32Array | null)[] {
    return this.reading(() => this.reader.notes.at(keys));
  }

  notesWithReference(query: ReferenceQuery): ReferencePage {
    return this.reading(() => this.reader.notes.withReference(query));
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    return this.reading(() => this.reader.notes.erasuresAfter(sequence, limit));
  }

  notesBetween(after: number, through: number, limit: number): Uint32Array {
    return this.reading(() => this.reader.notes.between(after, through, limit));
  }

  idsAfter(id: Uint32Array | null, limit: number): Uint32Array {
    return this.reading(() => this.reader.idsAfter(id, limit));
  }

  protected reading<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      if (!isCorruption(error as Error)) throw error;
      this.recordCorruption((error as Error).message);
      throw corruptBooks((error as Error).message, error);
    }
  }

  /**
   * Returns the result of `read`, or undefined if it meets corruption, which is recorded. Other
   * errors are thrown.
   */
  unlessCorrupt<T>(read: () => T): T | undefined {
    try {
      return this.reading(read);
    } catch (error) {
      if (!isCorruption(error as Error)) throw error;
      return undefined;
    }
  }

  *#chunks(chunks: Iterable<Uint32Array>): Generator<Uint32Array> {
    for (const iterator = chunks[Symbol.iterator](); ;) {
      const next = this.reading(() => iterator.next());
      if (next.done) return;
      yield next.value;
    }
  }
}
