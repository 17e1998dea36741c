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
import type { ReadSource } from '../reads/source.ts';
import { safeIntegerAt, u64At } from '../words.ts';
import type { FeedPosition } from './cursor.ts';

/** The erasure of a transfer's remittance information, as a change feed reports it. */
export interface Erasure {
  /**
   * The erasure's number in the unit's ascending sequence of recorded events. A feed cursor resumes
   * from it.
   */
  readonly sequence: number;
  readonly timestamp: bigint;
  /**
   * Packed words that begin with the transfer's id, timestamp and ledger, laid out as in
   * `NoteWord`.
   */
  readonly words: Uint32Array;
}

/**
 * A change feed's queue of the user-requested erasures of transfers' remittance information that it
 * has not yet reported, oldest first.
 */
export class Erasures {
  readonly #source: ReadSource;
  /**
   * The time of the position from which the change feed started. Erasures of remittance information
   * up to this time are not reported.
   */
  readonly #after: bigint;
  readonly #waiting: Erasure[] = [];
  /**
   * The sequence number of the last erasure of remittance information that was loaded. Loading
   * continues after it.
   */
  #sequence: number;
  /**
   * The Raft log index up to which all erasures of remittance information have been loaded, or -1
   * at first.
   */
  #index = -1;

  constructor(source: ReadSource, { account, row, erasure = 0 }: FeedPosition) {
    this.#source = source;
    this.#after = account > row ? account : row;
    this.#sequence = erasure;
  }

  /**
   * Whether the queue has loaded all erasures that the replica has applied. If false, an empty
   * queue doesn't mean that there are none.
   */
  get isRead(): boolean {
    return this.#index === this.#source.machine.index;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /**
   * Whether the change feed has finished with all erasures of remittance information up to this
   * Raft log index and time: they were loaded, and none is still queued.
   */
  hasPassed(index: number, timestamp: bigint): boolean {
    return this.#index >= index && (this.isEmpty || this.#waiting[0]!.timestamp > timestamp);
  }

  /**
   * Whether all erasures of remittance information before `timestamp` have been loaded into the
   * queue. Only then can the change feed merge them with its other events in time order.
   */
  reaches(timestamp: bigint): boolean {
    return this.isRead || (this.#waiting.at(-1)?.timestamp ?? 0n) >= timestamp;
  }

  /**
   * Reads a bounded batch of further erasures into the queue: first from SQLite, then those that
   * are only in memory.
   */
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
        if (notes[at + ERASURE_REASON_WORD] !== ErasureReason.requested) continue;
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
