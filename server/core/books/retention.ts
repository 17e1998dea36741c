import { PendingRowWord, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { NoteWord } from '../../../ledger/note.ts';
import { u64At } from '../words.ts';
import type { BooksBase } from './base.ts';
import type { Books } from './books.ts';
import { sequenceOfNote } from './notes.ts';
import { isPendingTransfer } from './row.ts';

export type BaseExtent = Pick<BooksBase, 'horizon' | 'eventCount' | 'notesFrom'>;

interface PendingRows {
  rowAt(timestamp: bigint): Uint32Array | null;
}

/**
 * Tells what stays of all that lies behind a base. The answers are the same however much has been
 * deleted, and whatever has been booked since.
 */
export class Retention {
  readonly base: BaseExtent;
  readonly #rows: Pick<Books, 'lookUp'>;
  readonly #pendings: PendingRows;

  constructor(base: BaseExtent, rows: Pick<Books, 'lookUp'>, pendings: PendingRows) {
    this.base = base;
    this.#rows = rows;
    this.#pendings = pendings;
  }

  /** The id stays in the index although its row goes. */
  hasId(id: Uint32Array, at: number): boolean {
    return !this.base.horizon.retires(id, at);
  }

  hasRow(rows: Uint32Array, at: number): boolean {
    if (!this.base.horizon.covers(rows, at) || this.base.horizon.keeps(rows, at)) return true;
    if (!isPendingTransfer(rows, at)) return false;
    const pending = this.#pendings.rowAt(u64At(rows, at + TransferRowWord.rowTimestamp));
    if (pending === null) return false;
    const resolved = u64At(pending, PendingRowWord.resolved);
    return resolved === 0n || resolved > this.base.horizon.row;
  }

  /**
   * A note stays with the row of its transfer. Notes are deleted before rows, so a note without a row
   * is remote, or its transfer is on the way or was refused.
   */
  hasNote(notes: Uint32Array, at: number): boolean {
    const timestamp = u64At(notes, at + NoteWord.timestamp);
    const { horizon, eventCount, notesFrom } = this.base;
    if (sequenceOfNote(notes, at) > eventCount) return true;
    const keepsRemote = horizon.keepsRemoteNote(timestamp);
    if (!keepsRemote && timestamp >= notesFrom) return true;
    const [row] = this.#rows.lookUp(notes.subarray(at + NoteWord.id, at + NoteWord.id + 4));
    if (!(row instanceof Uint32Array) || u64At(row, TransferWord.timestamp) !== timestamp) {
      return keepsRemote;
    }
    return (keepsRemote || horizon.covers(row, 0)) && this.hasRow(row, 0);
  }
}
