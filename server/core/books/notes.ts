/** All books keep notes (ledger/note.ts) by the rules in this file. */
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

/** A note is found by the id and the timestamp of its transfer, with which it begins. */
export const NOTE_KEY_WORDS = NoteWord.ledger;

export interface ReferenceQuery {
  /** The UTF-8 of the reference is never empty. */
  readonly reference: Uint8Array;
  /** The range of the transfers' timestamps in ns, both ends included. */
  readonly fromTimestamp: bigint;
  readonly toTimestamp: bigint;
  /** The newest notes come first if this is true, and the oldest otherwise. */
  readonly reversed: boolean;
  /** This is at least 1. Notes of one timestamp stay together, even beyond the limit. */
  readonly limit: number;
}

export interface ReferencePage {
  /** Each key has NOTE_KEY_WORDS. There may be few or none though the search is not complete. */
  readonly keys: Uint32Array;
  /**
   * The search goes on with this `fromTimestamp`, or this `toTimestamp` if it is reversed. Null
   * means that it is complete.
   */
  readonly next: bigint | null;
}

/** `found` has in any order all keys of the query that come before `next`, and perhaps later ones. */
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

/** Gives the erasures among EVENT rows in the form that a fold has them. */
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

/** True if one of these EVENT rows is an erasure that a user has asked for, here or elsewhere. */
export function hasAskedErasure(events: Uint32Array): boolean {
  for (let at = 0; at < events.length; at += EVENT_ROW_WORDS) {
    if (events[at + EventRowWord.kind] !== RECORD_KIND.erasure) continue;
    if (events[at + EventRowWord.body + ERASURE_REASON_WORD] !== ErasureReason.notBooked)
      return true;
  }
  return false;
}
