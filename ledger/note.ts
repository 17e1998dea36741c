/**
 * Transfer notes (remittance information). A note is stored once, by the unit and the entry that
 * gave the transfer its timestamp (state/notes.ts). Rows and cross-unit messages carry only the
 * flag `noted`, so readers find a note by the transfer's id and timestamp.
 *
 * The audit log gets only the note's header, with a hash over a random nonce and the content.
 * Erasure deletes nonce and content. Every proof still holds then, and no guess at the content can
 * be tested against the hash.
 *
 * Requests, log entries, write batches and responses use one packed form: the header, then nonce
 * and content unless the note is erased. Notes are concatenated, and `noteEnd` finds the next.
 */

import { hash } from 'node:crypto';
import { HASH_BYTES } from './audit-layout.ts';
import { hasFlag } from './fields.ts';
import { TransferFlag, WORD_BYTES } from './layout.ts';

export const NoteWord = {
  /**
   * The transfer's id. Id, timestamp and ledger are 0 until the note is stored, and the ledger
   * stays 0 for a post or void that was sent without one.
   */
  id: 0,
  timestamp: 4,
  ledger: 6,
  /** The value date as the decimal number YYYYMMDD, or 0 for none. */
  valueDay: 7,
  contentBytes: 8,
  /** SHA-256 of the nonce and the content. The last field that the audit record includes. */
  hash: 9,
  /** A NoteForm. */
  form: 17,
  /** Sequence (u64) of the EVENT row that records the note for the audit log. */
  sequence: 18,
  nonce: 20,
  /**
   * The protobuf `Note` of ledger.proto without `value_day`, in canonical form: fields by number,
   * and metadata by key bytes. Zeros pad the last word.
   */
  content: 24,
} as const;
export const NoteForm = {
  whole: 0,
  /** Only the header of a transfer note: its nonce and content were erased. */
  erased: 1,
  /**
   * An instruction to erase all earlier notes with this id and timestamp, found only in write
   * batches. It begins with the body of its audit record, and has a sequence.
   */
  erasure: 2,
  /** A header that is a placeholder for an archived note. Found only in reads and backups. */
  archived: 3,
} as const;
export const NOTE_BODY_WORDS = NoteWord.form;
export const NOTE_HEAD_WORDS = NoteWord.nonce;
export const NONCE_BYTES = 16;
/**
 * Maximum size of a transfer note's encoded content: up to 1,024 bytes of text, plus protobuf tags
 * and lengths.
 */
export const NOTE_CONTENT_BYTES_MAX = 1_152;

/**
 * Size in words of a request to erase a transfer note: the transfer's id, timestamp and ledger, and
 * an ErasureReason. It is an item of `eraseNotes`, and begins the audit record's body.
 */
export const ERASURE_WORDS = 8;
export const ERASURE_REASON_WORD = 7;
/**
 * Offset of the time (u64, ns) at which a note was erased, in the erasure's audit record and write
 * batch.
 */
export const ERASURE_TIME_WORD = 8;
export const ErasureReason = {
  requested: 0,
  /**
   * The note's transfer started in this unit but was never booked, because another unit refused it
   * or made it abort.
   */
  notBooked: 1,
  /**
   * A user erased notes in other units, whose text earlier attempts at their transfers may have
   * left in this unit's log. Such an erasure names no transfer: its other words are 0.
   */
  elsewhere: 2,
} as const;

/** The flag `noted` (the transfer has a note), as a bit of a record's `codeAndFlags` word. */
export const NOTED = TransferFlag.noted << 16;

export function isNoted(records: Uint32Array, at: number): boolean {
  return hasFlag(records, at, TransferFlag.noted);
}

export function isErased(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] !== NoteForm.whole;
}

/** Returns the size in words of an unerased transfer note with `contentBytes` of content. */
export function noteWords(contentBytes: number): number {
  return NoteWord.content + Math.ceil(contentBytes / WORD_BYTES);
}

/** Returns the offset just after the packed transfer note at `at`, where the next one begins. */
export function noteEnd(notes: Uint32Array, at: number): number {
  if (isErased(notes, at)) return at + NOTE_HEAD_WORDS;
  return at + noteWords(notes[at + NoteWord.contentBytes]!);
}

/** Returns a view of the encoded content of the transfer note at `at`, which must not be erased. */
export function contentOf(notes: Uint32Array, at: number): Uint8Array {
  return bytesAt(notes, at + NoteWord.content, notes[at + NoteWord.contentBytes]!);
}

/**
 * Returns a map key for the transfer note or erasure at `at`: the 24 bytes of its id and timestamp,
 * as Latin-1.
 */
export function noteKey(words: Uint32Array, at: number): string {
  const from = words.byteOffset + at * WORD_BYTES;
  return Buffer.from(words.buffer, from, NoteWord.ledger * WORD_BYTES).toString('latin1');
}

/**
 * Computes and stores the hash of the transfer note at `at`, whose length, nonce and content are
 * set.
 */
export function writeNoteHash(notes: Uint32Array, at: number): void {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    notes[at + NoteWord.hash + word] = wordOf(digest, word);
  }
}

/** Whether the nonce and content of the transfer note at `at` match the hash in its header. */
export function fitsHash(notes: Uint32Array, at: number): boolean {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    if (notes[at + NoteWord.hash + word] !== wordOf(digest, word)) return false;
  }
  return true;
}

/**
 * Returns the UTF-8 bytes of a transfer note's `reference` field. Empty if it has none or is
 * erased.
 */
export function referenceOf(notes: Uint32Array, at: number): Uint8Array {
  const content = isErased(notes, at) ? NO_BYTES : contentOf(notes, at);
  if (content[0] !== REFERENCE_TAG) return NO_BYTES;
  const first = content[1]!;
  if (first < 0x80) return content.subarray(2, 2 + first);
  return content.subarray(3, 3 + (first & 0x7f) + (content[2]! << 7));
}

const NO_BYTES = new Uint8Array(0);
const REFERENCE_TAG = 0x0a;

/**
 * Returns SHA-256 of a note's nonce and content as a binary string, which costs a third as much as
 * a Buffer.
 */
function digestOf(notes: Uint32Array, at: number): string {
  const length = NONCE_BYTES + notes[at + NoteWord.contentBytes]!;
  return hash('sha256', bytesAt(notes, at + NoteWord.nonce, length), 'binary');
}

function wordOf(digest: string, word: number): number {
  const at = word * WORD_BYTES;
  const low = digest.charCodeAt(at) | (digest.charCodeAt(at + 1) << 8);
  return (low | (digest.charCodeAt(at + 2) << 16) | (digest.charCodeAt(at + 3) << 24)) >>> 0;
}

function bytesAt(words: Uint32Array, at: number, length: number): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset + at * WORD_BYTES, length);
}
