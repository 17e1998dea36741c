import type { Horizon } from '../../../../ledger/horizon.ts';
import {
  PendingRowWord,
  REQUESTED_ROW_WORDS,
  RequestedRowWord,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
  TransferWord,
} from '../../../../ledger/layout.ts';
import { NoteWord, noteEnd } from '../../../../ledger/note.ts';
import { type BooksBase, KEPT_ID_WORDS } from '../../../core/books/base.ts';
import { type BooksChunk, CopyTable, chunksOf, copyRowsMax } from '../../../core/books/copy.ts';
import { sequenceOfNote } from '../../../core/books/notes.ts';
import { isPendingTransfer, pick } from '../../../core/books/row.ts';
import { concat, u64At } from '../../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { IdReader } from './id-reader.ts';
import { NoteReader } from './note-reader.ts';
import { RowReader } from './row-reader.ts';
import { StoredRows } from './stored-rows.ts';

const NOTES_AT_ONCE = 1_024;

/**
 * Tells what stays of all that lies behind a base. The answers are the same however much has been
 * deleted, and whatever has been booked since.
 */
export class Kept {
  readonly #file: CheckedFile;
  readonly #base: Pick<BooksBase, 'horizon' | 'eventCount' | 'notesFrom'>;
  readonly #horizon: Horizon;
  readonly #rows: RowReader;

  constructor(file: CheckedFile, base: Pick<BooksBase, 'horizon' | 'eventCount' | 'notesFrom'>) {
    this.#file = file;
    this.#base = base;
    this.#horizon = base.horizon;
    this.#rows = new RowReader(file);
  }

  hasRow(rows: Uint32Array, at: number): boolean {
    if (!this.#horizon.covers(rows, at) || this.#horizon.keeps(rows, at)) return true;
    if (!isPendingTransfer(rows, at)) return false;
    const pending = this.#rows.pendings.rowAt(u64At(rows, at + TransferRowWord.rowTimestamp));
    if (pending === null) return false;
    const resolved = u64At(pending, PendingRowWord.resolved);
    return resolved === 0n || resolved > this.#horizon.row;
  }

  /** A note stays with the row of its transfer, if this unit has that. */
  hasNote(notes: Uint32Array, at: number): boolean {
    const timestamp = u64At(notes, at + NoteWord.timestamp);
    const { eventCount, notesFrom } = this.#base;
    if (sequenceOfNote(notes, at) > eventCount || timestamp >= notesFrom) return true;
    const [row] = this.#rows.lookUp(notes.subarray(at + NoteWord.id, at + NoteWord.id + 4));
    if (!(row instanceof Uint32Array) || u64At(row, TransferWord.timestamp) !== timestamp) {
      return false;
    }
    return this.#horizon.covers(row, 0) && this.hasRow(row, 0);
  }

  /** Yields all that is kept. A chunk may be empty, and each takes a limited time. */
  *chunks(): Generator<BooksChunk> {
    yield* this.transfers();
    for (const entries of new IdReader(this.#file).entries(this.#horizon.row)) {
      const rows = pick(entries, KEPT_ID_WORDS, (at) => {
        return u64At(entries, at + 4) <= this.#horizon.row && !this.#horizon.retires(entries, at);
      });
      yield* rows.length > 0 ? chunksOf(CopyTable.keptIds, rows) : [empty(CopyTable.keptIds)];
    }
    for (const notes of this.notes()) {
      const rows = pick(notes, 1, (at) => this.hasNote(notes, at));
      yield* rows.length > 0 ? chunksOf(CopyTable.keptNotes, rows) : [empty(CopyTable.keptNotes)];
    }
  }

  *transfers(): Generator<BooksChunk> {
    const stored = new StoredRows(this.#file);
    const limit = copyRowsMax(CopyTable.keptTransfers);
    for (let from = 0n; ; ) {
      const all = stored.within({ from, to: this.#horizon.row, limit });
      if (all.length === 0) return;
      from = u64At(all, all.length - TRANSFER_ROW_WORDS + TransferRowWord.rowTimestamp) + 1n;
      const rows = pick(all, TRANSFER_ROW_WORDS, (at) => this.hasRow(all, at));
      const requested = this.#requestedOf(rows);
      yield { table: CopyTable.keptTransfers, rows };
      if (requested.length > 0) yield { table: CopyTable.keptRequested, rows: requested };
    }
  }

  /** Yields the notes behind the base that are still there, kept or not. */
  *notes(): Generator<Uint32Array> {
    const reader = new NoteReader(this.#file);
    for (let after = 0; ; ) {
      const notes = reader.between(after, this.#base.eventCount, NOTES_AT_ONCE);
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
    const found = this.#rows.requestedAt(concat(timestamps)).flatMap((amount, i) => {
      if (amount === null) return [];
      const row = new Uint32Array(REQUESTED_ROW_WORDS);
      row.set(timestamps[i]!, RequestedRowWord.timestamp);
      row.set(amount, RequestedRowWord.amount);
      return [row];
    });
    return concat(found);
  }
}

function empty(table: number): BooksChunk {
  return { table, rows: new Uint32Array(0) };
}
