import { erasedNote } from '../../../ledger/backup/notes.ts';
import { EVENT_ROW_WORDS, EventRowWord } from '../../../ledger/layout.ts';
import { ERASURE_REASON_WORD, NoteWord, noteKey } from '../../../ledger/note.ts';
import { NOTE_KEY_WORDS } from '../../core/books/notes.ts';
import type { UnitNotes } from '../log/entries.ts';

/** Hand-written transfer notes of one unit, served as its books would serve them. */
export class MadeUpNotes implements UnitNotes {
  readonly #notes = new Map<string, Uint32Array>();
  readonly #erasures: Uint32Array[] = [];

  add(note: Uint32Array, sequence: number): void {
    this.#notes.set(noteKey(note, 0), note.with(NoteWord.sequence, sequence));
  }

  erase(erasure: Uint32Array, sequence: number): void {
    const note = this.#notes.get(noteKey(erasure, 0))!;
    this.add(erasedNote(note, 0), note[NoteWord.sequence]!);
    const row = new Uint32Array(EVENT_ROW_WORDS).with(EventRowWord.sequence, sequence);
    row.set(erasure, EventRowWord.body);
    if (erasure[ERASURE_REASON_WORD] === 0) this.#erasures.push(row);
  }

  notesAt(keys: Uint32Array): (Uint32Array | null)[] {
    const length = keys.length / NOTE_KEY_WORDS;
    return Array.from(
      { length },
      (_, i) => this.#notes.get(noteKey(keys, i * NOTE_KEY_WORDS)) ?? null,
    );
  }

  /**
   * Returns the transfer note in a range of sequence numbers. Exports request one note at a time.
   */
  notesBetween(after: number, through: number): Uint32Array {
    const isIn = (note: Uint32Array) =>
      note[NoteWord.sequence]! > after && note[NoteWord.sequence]! <= through;
    return this.#notes.values().find(isIn) ?? new Uint32Array(0);
  }

  erasuresAfter(sequence: number): Uint32Array[] {
    return this.#erasures.filter((row) => row[EventRowWord.sequence]! > sequence);
  }
}
