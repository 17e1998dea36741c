import { EventRowWord } from '../../../ledger/layout.ts';
import {
  ERASURE_REASON_WORD,
  ERASURE_TIME_WORD,
  ErasureReason,
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
  noteEnd,
} from '../../../ledger/note.ts';
import { sequenceOfNote } from '../books/notes.ts';
import { FEED_EVENTS_MAX } from '../limits.ts';
import type { Source } from '../reads/source.ts';
import { safeIntegerAt, u64At } from '../words.ts';
import type { FeedPosition } from './cursor.ts';

export interface Erasure {
  /** The sequence of the erasure's EVENT row. */
  readonly sequence: number;
  readonly timestamp: bigint;
  /** These words begin with the id, the timestamp and the ledger of the transfer, as a note does. */
  readonly words: Uint32Array;
}

/** The erasures of notes that users have asked for and that a feed has not passed, oldest first. */
export class Erasures {
  readonly #source: Source;
  /** The feed began after the erasures up to this time. */
  readonly #after: bigint;
  readonly #waiting: Erasure[] = [];
  /** All erasures up to this sequence have been read. */
  #sequence: number;
  /** All erasures up to this log index have been read. */
  #index = -1;

  constructor(source: Source, { account, row, erasure = 0 }: FeedPosition) {
    this.#source = source;
    this.#after = account > row ? account : row;
    this.#sequence = erasure;
  }

  /** Until this is true there may be erasures that `next` does not know. */
  get isRead(): boolean {
    return this.#index === this.#source.machine.index;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** True if all erasures up to that log index and time have been passed. */
  hasPassed(index: number, timestamp: bigint): boolean {
    return this.#index >= index && (this.isEmpty || this.#waiting[0]!.timestamp > timestamp);
  }

  /** True if every erasure before that time has been read. */
  reaches(timestamp: bigint): boolean {
    return this.isRead || (this.#waiting.at(-1)?.timestamp ?? 0n) >= timestamp;
  }

  /** Reads a limited number of further erasures. */
  read(): void {
    if (this.isRead || this.#waiting.length >= FEED_EVENTS_MAX) return;
    const { machine, books } = this.#source;
    const rows = books.erasuresAfter(this.#sequence, FEED_EVENTS_MAX);
    for (const row of rows) {
      this.#add(safeIntegerAt(row, EventRowWord.sequence), row.subarray(EventRowWord.body));
    }
    if (rows.length === FEED_EVENTS_MAX) return;
    for (const notes of machine.dirtyNotes()) {
      for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
        if (notes[at + NoteWord.form] !== NoteForm.erasure) continue;
        if (notes[at + ERASURE_REASON_WORD] !== ErasureReason.asked) continue;
        this.#add(sequenceOfNote(notes, at), notes.slice(at, at + NOTE_HEAD_WORDS));
      }
    }
    this.#index = machine.index;
  }

  get next(): Erasure | undefined {
    return this.#waiting[0];
  }

  pass(): void {
    this.#waiting.shift();
  }

  #add(sequence: number, words: Uint32Array): void {
    if (sequence <= this.#sequence) return;
    this.#sequence = sequence;
    const timestamp = u64At(words, ERASURE_TIME_WORD);
    if (timestamp > this.#after) this.#waiting.push({ sequence, timestamp, words });
  }
}
