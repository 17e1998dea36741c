/**
 * A note says what a transfer was for. It is stored once, in the unit that gave the transfer its
 * timestamp, and by the entry that did so (state/notes.ts). Rows and crossings only have the flag
 * `noted`, so readers find a note by the transfer's id and timestamp.
 *
 * The audit log gets the head of a note, with a hash over a random nonce and the content. Erasure
 * deletes nonce and content. Every proof still holds then, and no guess can be tested against the
 * hash.
 *
 * Notes have one packed form in requests, log entries, folds and answers: a head, and then nonce and
 * content unless the note is erased. They lie one after the other, and `noteEnd` leads to the next.
 */

import { hash } from 'node:crypto';
import { HASH_BYTES } from './audit-layout.ts';
import { hasFlag } from './fields.ts';
import { TransferFlag, WORD_BYTES } from './layout.ts';

export const NoteWord = {
  /**
   * Id, timestamp and ledger are 0 until the note is stored. Then they are the transfer's, but the
   * ledger stays 0 for a post or void that was sent without one.
   */
  id: 0,
  timestamp: 4,
  ledger: 6,
  /** This is a date as the decimal number YYYYMMDD, or 0. */
  valueDay: 7,
  contentBytes: 8,
  /** This is SHA-256 over nonce and content. The body of the audit record ends with it. */
  hash: 9,
  /** This is a NoteForm. */
  form: 17,
  /** This is the sequence (u64) of the note's EVENT row. */
  sequence: 18,
  nonce: 20,
  /**
   * The content is a `Note` of ledger.proto without `value_day`: its fields in the order of their
   * numbers, and metadata in the order of the keys' bytes. Zeros fill the last word.
   */
  content: 24,
} as const;
export const NoteForm = {
  whole: 0,
  /** The head of a note whose nonce and content are gone. */
  erased: 1,
  /**
   * Not a note, but the order to erase all earlier ones with this id and timestamp. Only folds have
   * these. They begin with the body of their audit record, and have a sequence.
   */
  erasure: 2,
  /** A head that stands for a note behind the horizon. Only reads and backups have these. */
  archived: 3,
} as const;
export const NOTE_BODY_WORDS = NoteWord.form;
export const NOTE_HEAD_WORDS = NoteWord.nonce;
export const NONCE_BYTES = 16;
/** The texts of a note have at most 1,024 bytes, and their tags and lengths need the rest. */
export const NOTE_CONTENT_BYTES_MAX = 1_152;

/**
 * An erasure begins as a note does, with id, timestamp and ledger. This is both an item of
 * `eraseNotes`, and the body of the audit record.
 */
export const ERASURE_WORDS = 8;
export const ERASURE_REASON_WORD = 7;
/** In the audit record and in a fold, the time (u64) of the erasure follows. */
export const ERASURE_TIME_WORD = 8;
export const ErasureReason = {
  asked: 0,
  /** The transfer began here, and another unit has refused it or made it give way. */
  notBooked: 1,
  /**
   * A user has asked to erase notes of other units. Earlier attempts at their transfers may have
   * brought the texts into this unit's log. The erasure names no transfer: its other words are 0.
   */
  elsewhere: 2,
} as const;

export const NOTED = TransferFlag.noted << 16;

export function isNoted(records: Uint32Array, at: number): boolean {
  return hasFlag(records, at, TransferFlag.noted);
}

export function isErased(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] !== NoteForm.whole;
}

/** A note that is not erased takes so many words. */
export function noteWords(contentBytes: number): number {
  return NoteWord.content + Math.ceil(contentBytes / WORD_BYTES);
}

/** Returns where the note after the one at `at` begins. */
export function noteEnd(notes: Uint32Array, at: number): number {
  if (isErased(notes, at)) return at + NOTE_HEAD_WORDS;
  return at + noteWords(notes[at + NoteWord.contentBytes]!);
}

/** The result is a view of `notes`. The note must not be erased. */
export function contentOf(notes: Uint32Array, at: number): Uint8Array {
  return bytesAt(notes, at + NoteWord.content, notes[at + NoteWord.contentBytes]!);
}

/** Gives id and timestamp of a note or an erasure as a key of maps: their 24 bytes as Latin-1. */
export function noteKey(words: Uint32Array, at: number): string {
  const from = words.byteOffset + at * WORD_BYTES;
  return Buffer.from(words.buffer, from, NoteWord.ledger * WORD_BYTES).toString('latin1');
}

/** Writes the hash of a note that has its length, nonce and content. */
export function writeNoteHash(notes: Uint32Array, at: number): void {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    notes[at + NoteWord.hash + word] = wordOf(digest, word);
  }
}

/** True if nonce and content are those that the head was made for. */
export function fitsHash(notes: Uint32Array, at: number): boolean {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    if (notes[at + NoteWord.hash + word] !== wordOf(digest, word)) return false;
  }
  return true;
}

/** Returns the UTF-8 of the reference, which is empty if the note has none or is erased. */
export function referenceOf(notes: Uint32Array, at: number): Uint8Array {
  const content = isErased(notes, at) ? NO_BYTES : contentOf(notes, at);
  if (content[0] !== REFERENCE_TAG) return NO_BYTES;
  const first = content[1]!;
  if (first < 0x80) return content.subarray(2, 2 + first);
  return content.subarray(3, 3 + (first & 0x7f) + (content[2]! << 7));
}

const NO_BYTES = new Uint8Array(0);
const REFERENCE_TAG = 0x0a;

/** A digest as text costs a third of one in a buffer of its own. */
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
