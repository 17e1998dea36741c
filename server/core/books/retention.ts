import { PendingRowWord, TransferRowWord, TransferWord } from '../../../ledger/layout.ts';
import { NoteWord } from '../../../ledger/note.ts';
import { u64At } from '../words.ts';
import type { BooksBase } from './base.ts';
import type { Books } from './books.ts';
import { sequenceOfNote } from './notes.ts';
import { isPendingTransfer } from './row.ts';

/**
 * The bounds of what is archived: transfers up to `horizon`, the first `eventCount` events, and
 * remittance information before `notesFrom`.
 */
export type BaseExtent = Pick<BooksBase, 'horizon' | 'eventCount' | 'notesFrom'>;

interface PendingRows {
  rowAt(timestamp: bigint): Uint32Array | null;
}

/**
 * Decides which ids, transfers and remittance information (notes) archiving must not delete. The
 * results don't depend on how much has already been deleted, or on what was booked since.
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

  /**
   * Whether the transfer id at `at` must be remembered after archiving deletes its transfer, to
   * detect duplicates. An id that is too old for any new transfer to use need not be.
   */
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
   * Whether archiving keeps the remittance information (note) at `at`. A note is kept as long as
   * its transfer. Notes are deleted before transfers, so if a note's transfer is not found, it is
   * stored in other shards, is in flight or was refused; the cut-off's rules then decide.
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
