/**
 * Format of a value in note_row: a block of notes (transfers' remittance information) in the order
 * of their audit events, then a timestamp that orders those events among the transfers, then a
 * CRC-32. The high 16 bits of the first note's field `form` are the block's length in words. Notes
 * are packed as in ledger/note.ts, except that an erased one keeps its size, with zeros for nonce
 * and content.
 * Earlier releases stored each note alone, without length and that timestamp. Such a value stays as
 * it is, and its event has a row in the table `event`.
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
 * Mask of the low bits in which the transfer timestamps of one block's remittance notes may differ,
 * so that one entry of the index by time finds them all. The transfers of a batch have consecutive
 * timestamps.
 */
const WINDOW_BITS = 31;

/**
 * Rounds a transfer's timestamp up to the end of its 32 ns window. The result is the index key of
 * the blocks that may contain that transfer's remittance note.
 */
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

/**
 * Returns the stored length in 32-bit words of the remittance note at `notes[at]`. An erased note
 * keeps its original length.
 */
export function storedWords(notes: Uint32Array, at: number): number {
  return noteWords(notes[at + NoteWord.contentBytes]!);
}

/**
 * Returns the length in 32-bit words of the stored value that starts at `values[at]`: a block of
 * remittance notes, or a single note of an earlier release.
 */
export function valueWords(values: Uint32Array, at: number): number {
  return values[at + NoteWord.form]! >>> LENGTH_SHIFT || storedWords(values, at) + 1;
}

/**
 * A decoded value of the table note_row: the remittance information (notes) of several transfers,
 * stored together.
 */
export class NoteBlock {
  /**
   * The block as it is stored, except that its length field is cleared and its CRC-32 is not kept
   * up to date.
   */
  readonly words: Uint32Array;
  /** Offset of each note in `words`. */
  readonly offsets: number[] = [];
  /**
   * Whether the notes' audit events are derived from this block. False for a single note stored by
   * an earlier release, whose event is in the table `event`.
   */
  readonly hasEvents: boolean;

  /**
   * Builds a block from the remittance notes that start at `offsets` in `notes`, which may be
   * another block's words. `rowTimestamp` orders their audit events among the transfers.
   */
  static of(notes: Uint32Array, offsets: readonly number[], rowTimestamp: Uint32Array): NoteBlock {
    const length = offsets.reduce((sum, at) => sum + storedWords(notes, at), 0);
    const words = new Uint32Array(length + TRAILER_WORDS);
    for (let i = 0, first = 0, to = 0; i < offsets.length; i += 1) {
      const at = offsets[i]!;
      // Copy adjacent notes in one step. An erased note ends the run, because its packed form has
      // no content.
      const end = at + storedWords(notes, at);
      if (end === offsets[i + 1] && !isErased(notes, at)) continue;
      words.set(notes.subarray(offsets[first], noteEnd(notes, at)), to);
      to += end - offsets[first]!;
      first = i + 1;
    }
    words.set(rowTimestamp, length);
    return new NoteBlock(words, true);
  }

  /**
   * Decodes a stored block, modifying `value` and keeping it. Returns null if its CRC-32 is wrong.
   */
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
      this.offsets.push(at);
  }

  encode(): Uint32Array {
    const value = this.words.slice();
    if (this.hasEvents) value[NoteWord.form]! |= value.length << LENGTH_SHIFT;
    value[value.length - 1] = crc32(value.subarray(0, -1));
    return value;
  }

  /**
   * The block's primary key: the sequence number of the audit event that recorded its last note.
   */
  get sequence(): number {
    return sequenceOfNote(this.words, this.offsets.at(-1)!);
  }

  /**
   * The block's key in the index by time: the end of the 32 ns window in which its notes' transfers
   * lie, or the transfer's own timestamp for a single note of an earlier release.
   */
  get timestamp(): bigint {
    const first = u64At(this.words, NoteWord.timestamp);
    return this.hasEvents ? windowOf(first) : first;
  }

  /**
   * Returns the offsets of the block's notes whose audit event sequence numbers are in (`after`,
   * `through`].
   */
  between(after: number, through: number): number[] {
    return this.offsets.filter((at) => {
      const sequence = sequenceOfNote(this.words, at);
      return sequence > after && sequence <= through;
    });
  }

  /**
   * Returns views of the notes at `offsets` in packed form, where an erased note has no content.
   * Adjacent notes share one view.
   */
  packed(offsets: readonly number[]): Uint32Array[] {
    const views: Uint32Array[] = [];
    for (let i = 0, first = 0; i < offsets.length; i += 1) {
      const end = noteEnd(this.words, offsets[i]!);
      if (end === offsets[i + 1]) continue;
      views.push(this.words.subarray(offsets[first], end));
      first = i + 1;
    }
    return views;
  }

  /**
   * Returns a new block with only the notes at `offsets`. Not for a single note stored by an
   * earlier release.
   */
  only(offsets: readonly number[]): NoteBlock {
    return NoteBlock.of(this.words, offsets, this.words.subarray(-TRAILER_WORDS, -1));
  }

  /**
   * Marks the note at `at` as erased, and zeroes its nonce and content. The block keeps its size.
   */
  erase(at: number): void {
    this.words[at + NoteWord.form] = NoteForm.erased;
    this.words.fill(0, at + NoteWord.nonce, at + storedWords(this.words, at));
  }

  /**
   * Derives the audit event that records the note at offset `at`, and writes it to `rows[to]`.
   * Unused fields are not cleared, so the target must be zeros or another note's event.
   */
  copyEvent(at: number, rows: Uint32Array, to: number): void {
    const { words } = this;
    copyWords(words, at + NoteWord.sequence, rows, to + EventRowWord.sequence, 2);
    copyWords(words, words.length - TRAILER_WORDS, rows, to + EventRowWord.rowTimestamp, 2);
    rows[to + EventRowWord.kind] = RECORD_KIND.note;
    rows[to + EventRowWord.chunks] = 1;
    copyWords(words, at, rows, to + EventRowWord.body, NOTE_BODY_WORDS);
  }
}
