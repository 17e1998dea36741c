import type { Note } from '../../client/index.ts';
import { erasedNote } from '../../ledger/backup/notes.ts';
import { EventRowWord, TransferWord } from '../../ledger/layout.ts';
import { getWords } from '../../ledger/model/unpack.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_TIME_WORD,
  ErasureReason,
  NoteForm,
  NoteWord,
  noteEnd,
  noteKey,
} from '../../ledger/note.ts';
import { readSafeU64, readU64 } from '../../ledger/words.ts';
import { NOTE_KEY_WORDS } from '../../server/core/books/notes.ts';
import { concat } from '../../server/core/words.ts';
import { unpackNote } from '../promote/packed-note.ts';
import type { OldUnit } from './old-cluster.ts';

const ERASURES_AT_ONCE = 4_096;

/**
 * The remittance information (notes) of the lost cluster's transfers, from both its SQLite
 * databases and the log entries not yet written to them.
 */
export class OldNotes {
  /**
   * Ids of the transfers whose remittance texts (notes) were erased in the period that the failover
   * lost, or shortly before it.
   */
  readonly erased = new Set<bigint>();
  readonly #units: readonly OldUnit[];
  /**
   * Remittance information (notes) added or erased by log entries that were not yet written to
   * SQLite, keyed by the transfer's id and timestamp.
   */
  readonly #dirty = new Map<string, Uint32Array>();

  constructor(units: readonly OldUnit[]) {
    this.#units = units;
    for (const unit of units) {
      this.#readErasures(unit);
      for (const notes of unit.machine.dirtyNotes()) this.#readDirty(notes);
    }
  }

  /**
   * Returns the note of a packed transfer that has one, or null if the unit that stores it is not
   * on the old disks.
   */
  of(transfer: Uint32Array): Note | null {
    const { id, timestamp } = TransferWord;
    const key = concat([
      transfer.subarray(id, id + 4),
      transfer.subarray(timestamp, timestamp + 2),
    ]);
    const note = this.#newest(key);
    return note === null ? null : unpackNote(note, 0);
  }

  #newest(key: Uint32Array): Uint32Array | null {
    let note = this.#dirty.get(noteKey(key, 0)) ?? null;
    for (const { books } of this.#units) note ??= books.notesAt(key)[0]!;
    return note;
  }

  #readErasures({ books, fromRow }: OldUnit): void {
    for (let rows = books.erasuresAfter(0, ERASURES_AT_ONCE); rows.length > 0;) {
      for (const row of rows) {
        const body = row.subarray(EventRowWord.body);
        if (readU64(body, ERASURE_TIME_WORD) >= fromRow)
          this.erased.add(getWords(body, NoteWord.id, 4));
      }
      rows = books.erasuresAfter(
        readSafeU64(rows.at(-1)!, EventRowWord.sequence),
        ERASURES_AT_ONCE,
      );
    }
  }

  #readDirty(notes: Uint32Array): void {
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      const [key, note] = [noteKey(notes, at), notes.subarray(at, noteEnd(notes, at))];
      if (note[NoteWord.form] !== NoteForm.erasure) {
        this.#dirty.set(key, note);
        continue;
      }
      const before = this.#newest(note.subarray(0, NOTE_KEY_WORDS));
      const isRequested = note[ERASURE_REASON_WORD] === ErasureReason.requested;
      if (isRequested) this.erased.add(getWords(note, NoteWord.id, 4));
      if (before !== null) this.#dirty.set(key, erasedNote(before, 0));
    }
  }
}
