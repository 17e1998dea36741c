/**
 * A value of note_row is a block: notes that ascend by sequence, the row timestamp that their events
 * share, and a CRC-32. The high half of the first note's `form` has the block's length in words.
 * Notes are packed as in ledger/note.ts, but an erased one has zeros for nonce and content.
 *
 * Earlier releases stored each note alone, without length and row timestamp. Such a value stays as
 * it is, and its event has a row of its own.
 */

import { crc32 } from 'node:zlib';
import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { EventRowWord } from '../../../ledger/layout.ts';
import {
  isErased,
  NOTE_BODY_WORDS,
  NoteForm,
  NoteWord,
  noteEnd,
  noteWords,
} from '../../../ledger/note.ts';
import { copyWords } from '../../../ledger/words.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { u64At } from '../../core/words.ts';
import { TRAILER_WORDS } from '../file/note-tables.ts';

const LENGTH_SHIFT = 16;

/**
 * The timestamps of a block's notes differ only in these bits, so one entry of the index note_time
 * leads to them all. The transfers of a batch have consecutive timestamps.
 */
const WINDOW_BITS = 31;

/** Gives the key in note_time of the blocks that may have notes with this timestamp. */
export function windowOf(timestamp: bigint): bigint {
  return timestamp | BigInt(WINDOW_BITS);
}

export function shareWindow(notes: Uint32Array, a: number, b: number): boolean {
  const { timestamp } = NoteWord;
  return (
    (notes[a + timestamp]! | WINDOW_BITS) === (notes[b + timestamp]! | WINDOW_BITS) &&
    notes[a + timestamp + 1] === notes[b + timestamp + 1]
  );
}

/** Gives the words that the note at `at` takes in a block. */
export function storedWords(notes: Uint32Array, at: number): number {
  return noteWords(notes[at + NoteWord.contentBytes]!);
}

/** Gives the length of the value that begins at `at`. */
export function valueWords(values: Uint32Array, at: number): number {
  return values[at + NoteWord.form]! >>> LENGTH_SHIFT || storedWords(values, at) + 1;
}

export class NoteBlock {
  /** This is the value, but without its length and a valid CRC-32. */
  readonly words: Uint32Array;
  /** The notes begin at these words. */
  readonly places: number[] = [];
  /** False for a value of an earlier release. */
  readonly hasEvents: boolean;

  /** Makes a block of the notes at these places, which may be packed or in another block. */
  static of(notes: Uint32Array, places: readonly number[], rowTimestamp: Uint32Array): NoteBlock {
    const length = places.reduce((sum, at) => sum + storedWords(notes, at), 0);
    const words = new Uint32Array(length + TRAILER_WORDS);
    for (let i = 0, first = 0, to = 0; i < places.length; i += 1) {
      const at = places[i]!;
      // Neighbours are copied together, up to one that is packed without its content.
      const end = at + storedWords(notes, at);
      if (end === places[i + 1] && !isErased(notes, at)) continue;
      words.set(notes.subarray(places[first], noteEnd(notes, at)), to);
      to += end - places[first]!;
      first = i + 1;
    }
    words.set(rowTimestamp, length);
    return new NoteBlock(words, true);
  }

  /** Takes over the memory of the value. Gives null if it fails its CRC-32. */
  static decode(value: Uint32Array): NoteBlock | null {
    if (crc32(value.subarray(0, -1)) !== value.at(-1)) return null;
    const hasEvents = value[NoteWord.form]! >>> LENGTH_SHIFT !== 0;
    value[NoteWord.form]! &= (1 << LENGTH_SHIFT) - 1;
    return new NoteBlock(value, hasEvents);
  }

  private constructor(words: Uint32Array, hasEvents: boolean) {
    this.words = words;
    this.hasEvents = hasEvents;
    for (let at = 0; at < words.length - TRAILER_WORDS; at += storedWords(words, at))
      this.places.push(at);
  }

  encode(): Uint32Array {
    const value = this.words.slice();
    if (this.hasEvents) value[NoteWord.form]! |= value.length << LENGTH_SHIFT;
    value[value.length - 1] = crc32(value.subarray(0, -1));
    return value;
  }

  /** The key in note_row is the sequence of the last note. */
  get sequence(): number {
    return sequenceOfNote(this.words, this.places.at(-1)!);
  }

  /** The key in note_time. */
  get timestamp(): bigint {
    const first = u64At(this.words, NoteWord.timestamp);
    return this.hasEvents ? windowOf(first) : first;
  }

  /** Gives the places of the notes whose sequences are in this range. */
  between(after: number, through: number): number[] {
    return this.places.filter((at) => {
      const sequence = sequenceOfNote(this.words, at);
      return sequence > after && sequence <= through;
    });
  }

  /** Gives views of the notes at these places, packed. Neighbours share a view. */
  packed(places: readonly number[]): Uint32Array[] {
    const views: Uint32Array[] = [];
    for (let i = 0, first = 0; i < places.length; i += 1) {
      const end = noteEnd(this.words, places[i]!);
      if (end === places[i + 1]) continue;
      views.push(this.words.subarray(places[first], end));
      first = i + 1;
    }
    return views;
  }

  /** Gives a block of only the notes at these places. This one must have events. */
  only(places: readonly number[]): NoteBlock {
    return NoteBlock.of(this.words, places, this.words.subarray(-TRAILER_WORDS, -1));
  }

  /** The block keeps its size. */
  erase(at: number): void {
    this.words[at + NoteWord.form] = NoteForm.erased;
    this.words.fill(0, at + NoteWord.nonce, at + storedWords(this.words, at));
  }

  /** Writes the EVENT row of the note at `at` over a row of zeros, or over that of another note. */
  copyEvent(at: number, rows: Uint32Array, to: number): void {
    const { words } = this;
    copyWords(words, at + NoteWord.sequence, rows, to + EventRowWord.sequence, 2);
    copyWords(words, words.length - TRAILER_WORDS, rows, to + EventRowWord.rowTimestamp, 2);
    rows[to + EventRowWord.kind] = RECORD_KIND.note;
    rows[to + EventRowWord.parts] = 1;
    copyWords(words, at, rows, to + EventRowWord.body, NOTE_BODY_WORDS);
  }
}
