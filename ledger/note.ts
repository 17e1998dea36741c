/**
 * A note is a transfer's remittance information. It is stored once, by the unit that gave the
 * transfer its timestamp (state/notes.ts). The transfer itself carries only the flag `noted`, so
 * readers find a note by the transfer's id and timestamp.
 *
 * The audit log gets only the note's header, with a hash over a random nonce and the content.
 * Erasure deletes nonce and content. Every proof still holds then, and no guess at the content can
 * be tested against the hash.
 *
 * Requests, log entries, database writes and responses use one packed form: the header, then nonce
 * and content unless the note is erased. Notes are concatenated, and `noteEnd` finds the next.
 */

import { hash } from 'node:crypto';
import { HASH_BYTES } from './audit-layout.ts';
import { hasFlag } from './fields.ts';
import { TransferFlag, WORD_BYTES } from './layout.ts';

export const NoteWord = {
  /**
   * Id of the transfer that this remittance information belongs to. Id, timestamp and ledger are 0
   * until it is stored, and the ledger stays 0 for a post or void that was sent without one.
   */
  id: 0,
  timestamp: 4,
  ledger: 6,
  /** The value date as the decimal number YYYYMMDD, or 0 for none. */
  valueDay: 7,
  contentBytes: 8,
  /** SHA-256 of the nonce and the content. The last field that the audit record includes. */
  hash: 9,
  /** Whether the content follows this header, or was erased or archived (NoteForm). */
  form: 17,
  /**
   * Sequence number (u64) of the event that reports this remittance information to the audit log.
   */
  sequence: 18,
  nonce: 20,
  /**
   * The remittance information, encoded as the protobuf message `Note` without `value_day`, in
   * canonical form: fields by number, and metadata by key bytes. Zeros pad the last word.
   */
  content: 24,
} as const;
export const NoteForm = {
  whole: 0,
  /**
   * The transfer's remittance information was erased: only the header remains, without nonce and
   * content.
   */
  erased: 1,
  /**
   * An instruction to the database to erase the remittance information of the transfer with this id
   * and timestamp. It begins with the body of the erasure's audit record, and has a sequence
   * number.
   */
  erasure: 2,
  /**
   * A header that is a placeholder for remittance information that archiving has deleted. Found
   * only in reads and backups.
   */
  archived: 3,
} as const;
export const NOTE_BODY_WORDS = NoteWord.form;
export const NOTE_HEAD_WORDS = NoteWord.nonce;
export const NONCE_BYTES = 16;
/**
 * Maximum size of a transfer's encoded remittance information: up to 1,024 bytes of text, plus
 * protobuf tags and lengths.
 */
export const NOTE_CONTENT_BYTES_MAX = 1_152;

/**
 * Size in words of a request to erase a transfer's remittance information: the transfer's id,
 * timestamp and ledger, and an ErasureReason. The log and the audit record use the same layout.
 */
export const ERASURE_WORDS = 8;
export const ERASURE_REASON_WORD = 7;
/**
 * Word offset of the time (u64, ns) in the record that a transfer's remittance information was
 * erased.
 */
export const ERASURE_TIME_WORD = 8;
export const ErasureReason = {
  requested: 0,
  /**
   * The remittance information was stored when its cross-unit transfer was prepared, but that
   * transfer was then refused or aborted.
   */
  notBooked: 1,
  /**
   * The remittance information being erased is stored in other units (shards). But a failed attempt
   * at its transfer may have left the text in this unit's Raft log, so this erasure only makes the
   * unit purge that log. It names no transfer: its other words are 0.
   */
  elsewhere: 2,
} as const;

/**
 * The flag that says that a transfer has remittance information, as a bit of the record's
 * `codeAndFlags` word.
 */
export const NOTED = TransferFlag.noted << 16;

export function isNoted(records: Uint32Array, at: number): boolean {
  return hasFlag(records, at, TransferFlag.noted);
}

export function isErased(notes: Uint32Array, at: number): boolean {
  return notes[at + NoteWord.form] !== NoteForm.whole;
}

/**
 * Returns the size in words of a transfer's packed remittance information (note), with header,
 * nonce and `contentBytes` of content.
 */
export function noteWords(contentBytes: number): number {
  return NoteWord.content + Math.ceil(contentBytes / WORD_BYTES);
}

/**
 * Returns the offset just after the packed remittance information (note) at `at`, where the next
 * note begins.
 */
export function noteEnd(notes: Uint32Array, at: number): number {
  if (isErased(notes, at)) return at + NOTE_HEAD_WORDS;
  return at + noteWords(notes[at + NoteWord.contentBytes]!);
}

/**
 * Returns a view of the protobuf content of the remittance information (note) at `at`, which must
 * not be erased.
 */
export function contentOf(notes: Uint32Array, at: number): Uint8Array {
  return bytesAt(notes, at + NoteWord.content, notes[at + NoteWord.contentBytes]!);
}

/**
 * Returns a map key for the remittance information (note) or its erasure at `at`: the 24 bytes of
 * the transfer's id and timestamp, as Latin-1.
 */
export function noteKey(words: Uint32Array, at: number): string {
  const from = words.byteOffset + at * WORD_BYTES;
  return Buffer.from(words.buffer, from, NoteWord.ledger * WORD_BYTES).toString('latin1');
}

/**
 * Hashes the nonce and content of the remittance information (note) at `at`, and stores the hash in
 * its header. The content's length must be set.
 */
export function writeNoteHash(notes: Uint32Array, at: number): void {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    notes[at + NoteWord.hash + word] = wordOf(digest, word);
  }
}

/**
 * Whether the nonce and content of the remittance information (note) at `at` match the hash in its
 * header.
 */
export function matchesHash(notes: Uint32Array, at: number): boolean {
  const digest = digestOf(notes, at);
  for (let word = 0; word < HASH_BYTES / WORD_BYTES; word += 1) {
    if (notes[at + NoteWord.hash + word] !== wordOf(digest, word)) return false;
  }
  return true;
}

/**
 * Returns the UTF-8 bytes of the payment reference in the remittance information (note) at `at`.
 * Empty if it has none or is erased.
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
 * Returns SHA-256 of the nonce and content of the remittance information at `at`. A binary string
 * costs a third as much as a Buffer.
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
