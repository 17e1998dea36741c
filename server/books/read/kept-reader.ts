import { TRANSFER_ROW_WORDS, TransferRowWord } from '../../../ledger/layout.ts';
import { noteEnd } from '../../../ledger/note.ts';
import { KEPT_ID_WORDS } from '../../core/books/base.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { type BaseExtent, Retention } from '../../core/books/retention.ts';
import { filterRows } from '../../core/books/row.ts';
import {
  type BooksChunk,
  chunkRowsMax,
  chunksOf,
  SnapshotTable,
} from '../../core/books/snapshot.ts';
import { concat, u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { requestedAt } from '../file/requested-rows.ts';
import { IdReader } from './id-reader.ts';
import { NoteReader } from './note-reader.ts';
import { RowReader } from './row-reader.ts';
import { StoredRows } from './stored-rows.ts';

const NOTES_AT_ONCE = 1_024;

/**
 * Reads the transfers, transfer ids and remittance notes that are old enough to be archived, but
 * that retention rules exempt from deletion.
 */
export class KeptReader extends Retention {
  readonly #file: CheckedFile;

  constructor(file: CheckedFile, base: BaseExtent) {
    const rows = new RowReader(file);
    super(base, rows, rows.pendings);
    this.#file = file;
  }

  /**
   * Yields all old rows that archiving exempts from deletion, as snapshot chunks. Each chunk takes
   * bounded time to find, so some may be empty.
   */
  *chunks(): Generator<BooksChunk> {
    yield* this.transfers();
    for (const entries of new IdReader(this.#file).entries(this.base.horizon.row)) {
      const rows = filterRows(entries, KEPT_ID_WORDS, (at) => {
        return u64At(entries, at + 4) <= this.base.horizon.row && this.hasId(entries, at);
      });
      yield* chunksOrEmpty(SnapshotTable.keptIds, rows);
    }
    for (const notes of this.notes()) {
      const rows = filterRows(notes, 1, (at) => this.hasNote(notes, at));
      yield* chunksOrEmpty(SnapshotTable.keptNotes, rows);
    }
  }

  *transfers(): Generator<BooksChunk> {
    const stored = new StoredRows(this.#file);
    const limit = chunkRowsMax(SnapshotTable.keptTransfers);
    for (let from = 0n; ;) {
      const all = stored.within({ from, to: this.base.horizon.row, limit });
      if (all.length === 0) return;
      from = u64At(all, all.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp) + 1n;
      const rows = filterRows(all, TRANSFER_ROW_WORDS, (at) => this.hasRow(all, at));
      const requested = this.#requestedOf(rows);
      yield { table: SnapshotTable.keptTransfers, rows };
      if (requested.length > 0) yield { table: SnapshotTable.keptRequested, rows: requested };
    }
  }

  /**
   * Yields all stored remittance notes that are old enough to be archived, whether or not they are
   * exempt from deletion.
   */
  *notes(): Generator<Uint32Array> {
    const reader = new NoteReader(this.#file);
    for (let after = 0; ;) {
      const notes = reader.between(after, this.base.eventCount, NOTES_AT_ONCE);
      if (notes.length === 0) return;
      for (let at = 0; at < notes.length; at = noteEnd(notes, at))
        after = sequenceOfNote(notes, at);
      yield notes;
    }
  }

  #requestedOf(rows: Uint32Array): Uint32Array {
    const timestamps = Array.from({ length: rows.length / TRANSFER_ROW_WORDS }, (_, i) => {
      const at = i * TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp;
      return rows.subarray(at, at + 2);
    });
    return concat(requestedAt(this.#file, concat(timestamps)).filter((row) => row !== null));
  }
}

function chunksOrEmpty(table: number, rows: Uint32Array): Iterable<BooksChunk> {
  return rows.length > 0 ? chunksOf(table, rows) : [{ table, rows: new Uint32Array(0) }];
}
