/**
 * Rules for storing transfers' remittance information (notes, ledger/note.ts) that all
 * implementations of `Books` share.
 */
import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { EVENT_ROW_WORDS, EventRowWord } from '../../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ErasureReason,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
} from '../../../ledger/note.ts';
import { concat, safeIntegerAt, u64At } from '../words.ts';

/**
 * Size of the key of a transfer's remittance information (note): the transfer's id and timestamp,
 * which are the note's first words.
 */
export const NOTE_KEY_WORDS = NoteWord.ledger;

/** A search of the transfers' remittance information (notes) for a payment reference. */
export interface ReferenceQuery {
  /** The payment reference to search for, in UTF-8. Never empty. */
  readonly reference: Uint8Array;
  /** Start of the inclusive range of the transfers' timestamps, in ns. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** Whether the newest notes come first. */
  readonly reversed: boolean;
  /** Page size, at least 1. A page exceeds it rather than split the notes of one timestamp. */
  readonly limit: number;
}

export interface ReferencePage {
  /**
   * The id and timestamp of each transfer found, NOTE_KEY_WORDS each. A page may be short or empty
   * although the search is not complete.
   */
  readonly keys: Uint32Array;
  /**
   * The `fromTimestamp` of the next page, or its `toTimestamp` if the search is reversed. Null if
   * the search is complete.
   */
  readonly next: bigint | null;
}

/**
 * Sorts the results of a search by payment reference (transfer ids with timestamps), and cuts them
 * to one page. `found` must contain, in any order, all matches before `next` (the timestamp at
 * which the search stopped), and may contain later ones.
 */
export function pageOfKeys(
  found: Uint32Array,
  { reversed, limit }: ReferenceQuery,
  next: bigint | null,
): ReferencePage {
  const isBefore = (a: bigint, b: bigint): boolean => (reversed ? a > b : a < b);
  const sorted = Array.from({ length: found.length / NOTE_KEY_WORDS }, (_, i) => {
    const at = i * NOTE_KEY_WORDS;
    return { at, timestamp: u64At(found, at + NoteWord.timestamp) };
  })
    .filter(({ timestamp }) => next === null || isBefore(timestamp, next))
    .sort((a, b) => Number(reversed ? b.timestamp - a.timestamp : a.timestamp - b.timestamp));
  let end = Math.min(limit, sorted.length);
  while (end < sorted.length && sorted[end]!.timestamp === sorted[end - 1]!.timestamp) end += 1;
  const keys = sorted.slice(0, end).map(({ at }) => found.subarray(at, at + NOTE_KEY_WORDS));
  return { keys: concat(keys), next: sorted[end]?.timestamp ?? next };
}

export function sequenceOfNote(notes: Uint32Array, at: number): number {
  return safeIntegerAt(notes, at + NoteWord.sequence);
}

/**
 * Returns those stored events that erase a transfer's remittance information (note), each encoded
 * as a note header of the form `erasure`.
 */
export function erasuresIn(events: Uint32Array): Uint32Array {
  const erasures: Uint32Array[] = [];
  for (let at = 0; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at + EventRowWord.kind] !== RECORD_KIND.erasure) continue;
    const erasure = new Uint32Array(NOTE_HEAD_WORDS);
    const body = at + EventRowWord.body;
    const sequence = at + EventRowWord.sequence;
    erasure.set(events.subarray(body, body + ERASURE_REASON_WORD));
    erasure[NoteWord.form] = NoteForm.erasure;
    erasure.set(events.subarray(sequence, sequence + 2), NoteWord.sequence);
    erasures.push(erasure);
  }
  return concat(erasures);
}

/**
 * Whether any of the stored events erases a transfer's remittance information at a user's request,
 * rather than automatically because the transfer was not booked.
 */
export function hasUserErasure(events: Uint32Array): boolean {
  for (let at = 0; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at + EventRowWord.kind] !== RECORD_KIND.erasure) continue;
    if (events[at + EventRowWord.body + ERASURE_REASON_WORD] !== ErasureReason.notBooked)
      return true;
  }
  return false;
}
