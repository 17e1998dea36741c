/**
 * The layout of remittance information (notes) in a request: the transfer records are followed, in
 * the same array, by one packed note (ledger/note.ts) for each transfer with the flag `noted`. So
 * notes travel with their records, and count in every byte limit. A request without notes ends
 * after its records.
 */
import { RECORD_WORDS, WORD_BYTES } from '../../../ledger/layout.ts';
import { isNoted, NONCE_BYTES, NoteWord, noteEnd, writeNoteHash } from '../../../ledger/note.ts';
import { copy } from '../../../ledger/u128.ts';
import { copyRecord, copyWords } from '../../../ledger/words.ts';
import type { Slab } from './slab.ts';

const NONCE_WORDS = NONCE_BYTES / WORD_BYTES;

export function hasNotes(records: Uint32Array, count: number): boolean {
  return records.length > count * RECORD_WORDS;
}

/**
 * Writes a random salt, and the salted hash of the content, into the remittance information (note)
 * of each transfer of a request, in place.
 */
export function saltNotes(
  records: Uint32Array,
  count: number,
  randomWords: (count: number) => Uint32Array,
): void {
  let notes = 0;
  for (let at = count * RECORD_WORDS; at < records.length; at = noteEnd(records, at)) notes += 1;
  const nonces = randomWords(notes * NONCE_WORDS);
  for (let i = 0, at = count * RECORD_WORDS; i < notes; i += 1, at = noteEnd(records, at)) {
    copy(nonces, i * NONCE_WORDS, records, at + NoteWord.nonce);
    writeNoteHash(records, at);
  }
}

/**
 * Locates each transfer's remittance information (note) in a packed request, where the notes follow
 * the last transfer record.
 */
export class RequestNotes {
  readonly #records: Uint32Array;
  /**
   * The word offset of each transfer's remittance information, and finally the end of the last. A
   * transfer without any has an empty range.
   */
  readonly #starts: number[] = [];

  /**
   * Returns the locator for the remittance information (notes) in a packed request, or null if it
   * has none.
   */
  static of(records: Uint32Array, count: number): RequestNotes | null {
    return hasNotes(records, count) ? new RequestNotes(records, count) : null;
  }

  constructor(records: Uint32Array, count: number) {
    this.#records = records;
    let at = count * RECORD_WORDS;
    for (let event = 0; event < count; event += 1) {
      this.#starts.push(at);
      if (isNoted(records, event * RECORD_WORDS)) at = noteEnd(records, at);
    }
    this.#starts.push(at);
  }

  noteOf(event: number): Uint32Array {
    return this.#records.subarray(this.#starts[event], this.#starts[event + 1]);
  }

  wordsOf(event: number): number {
    return this.#starts[event + 1]! - this.#starts[event]!;
  }

  wordsOfAll(events: readonly number[]): number {
    return events.reduce((sum, event) => sum + this.wordsOf(event), 0);
  }

  copy(events: readonly number[], words: Uint32Array, at: number): void {
    for (const event of events) {
      copyWords(this.#records, this.#starts[event]!, words, at, this.wordsOf(event));
      at += this.wordsOf(event);
    }
  }
}

/**
 * Returns a new packed request with the transfers at the indexes `events`, and their remittance
 * information (notes).
 */
export function pickTransfers(
  records: Uint32Array,
  notes: RequestNotes | null,
  events: readonly number[],
  slab: Slab,
): Uint32Array {
  const end = events.length * RECORD_WORDS;
  const picked = slab.take(end + (notes?.wordsOfAll(events) ?? 0));
  for (let i = 0; i < events.length; i += 1) {
    copyRecord(records, events[i]! * RECORD_WORDS, picked, i * RECORD_WORDS);
  }
  notes?.copy(events, picked, end);
  return picked;
}

/**
 * Combines packed requests of one transfer each into one: all transfer records, then all their
 * remittance information.
 */
export function joinTransfers(
  singles: readonly { readonly records: Uint32Array }[],
  slab: Slab,
): Uint32Array {
  const joined = slab.take(singles.reduce((sum, { records }) => sum + records.length, 0));
  for (let i = 0, note = singles.length * RECORD_WORDS; i < singles.length; i += 1) {
    const { records } = singles[i]!;
    copyRecord(records, 0, joined, i * RECORD_WORDS);
    copyWords(records, RECORD_WORDS, joined, note, records.length - RECORD_WORDS);
    note += records.length - RECORD_WORDS;
  }
  return joined;
}
