import type { Database } from 'better-sqlite3';
import { invariant } from '../../../ledger/invariant.ts';
import { EVENT_ROW_WORDS, EventRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { isErased, NoteForm, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { safeIntegerAt } from '../../core/words.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { PAGE_BYTES } from '../file/connection.ts';
import { TRAILER_WORDS } from '../file/note-tables.ts';
import { NoteBlock, shareWindow, storedWords } from './block.ts';
import { addPart, type IndexPart, PartBuilder, partOf, removeEntries } from './references.ts';
import { lastSequence, NoteFinder } from './rows.ts';

const INSERT = 'INSERT OR FAIL INTO note_row VALUES (?, ?, ?)';

/** Usable words in an SQLite page. Rows that fit into it need no overflow page. */
const PAGE_WORDS = PAGE_BYTES / WORD_BYTES - 8;
/** Overhead of a block of notes in its page, in words: its trailer and SQLite's row header. */
const BLOCK_EXTRA_WORDS = TRAILER_WORDS + 6;

const NO_ROW_TIMESTAMP = new Uint32Array(2);
const derivedEvent = new Uint32Array(EVENT_ROW_WORDS);

/**
 * Writes transfers' remittance information (notes) and its index by payment reference to SQLite,
 * and applies erasures. The caller must roll back after an error.
 */
export class NoteWriter {
  readonly #database: Database;
  /**
   * Estimate of the free words in note_row's last page, which the next block is sized to fill. A
   * wrong estimate only wastes space, until a block starts a page where the estimate expects it.
   */
  #freeWords = 0;
  /**
   * The newest partition of the index of notes by payment reference, built in memory as notes
   * arrive. If null, the partition is computed from the stored notes once it is complete.
   */
  #newest: PartBuilder | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Stores the remittance notes and applies the erasure records that are packed in `notes`.
   * `events` are consecutive audit events that include those of the notes, or null for old notes
   * whose events are archived.
   */
  put(notes: Uint32Array, events: Uint32Array | null): void {
    const database = this.#database;
    // When a table's first page fills up it becomes an interior page, which must not keep stale
    // copies of its rows.
    database.pragma('secure_delete = FAST');
    const added: number[] = [];
    const erasures: number[] = [];
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      (notes[at + NoteWord.form] === NoteForm.erasure ? erasures : added).push(at);
    }
    let last = lastSequence(database);
    // A mismatch means that a transaction was rolled back.
    if (this.#newest?.sequence !== last) this.#newest = null;
    const complete = new Map<number, IndexPart | undefined>();
    for (const at of added) {
      const sequence = sequenceOfNote(notes, at);
      if (sequence <= last) throw new Error(`the note of event ${sequence} comes twice or late`);
      if (last > 0 && partOf(sequence) > partOf(last)) {
        complete.set(partOf(last), this.#newest?.finish());
        this.#newest = new PartBuilder();
      }
      this.#newest?.add(notes, at);
      last = sequence;
    }
    for (let from = 0; from < added.length;) {
      const block = this.#nextBlock(notes, added, from, events);
      if (events !== null) assertEvents(block, events);
      insertBlock(database, block, block.encode());
      from += block.offsets.length;
    }
    for (const [number, part] of complete) addPart(database, number, part);
    for (const [part, sequences] of Map.groupBy(this.#erase(notes, erasures), partOf)) {
      if (part < partOf(last)) removeEntries(database, part, sequences);
      else this.#newest = null;
    }
  }

  /**
   * Discards the in-memory index of the newest notes by payment reference. Call it before notes are
   * deleted.
   */
  forgetIndex(): void {
    this.#newest = null;
  }

  /**
   * Builds the next block to store from the notes at `offsets[from]` onwards. It takes as many as
   * fit into the SQLite page and agree in what a block has only once: its keys in the indexes by
   * time and by reference, and the timestamp of its audit events.
   */
  #nextBlock(
    notes: Uint32Array,
    offsets: readonly number[],
    from: number,
    events: Uint32Array | null,
  ): NoteBlock {
    const times = events ?? NO_ROW_TIMESTAMP;
    const timeOf = (at: number): number =>
      events === null ? 0 : eventOf(notes, at, events) + EventRowWord.rowTimestamp;
    const first = offsets[from]!;
    const time = timeOf(first);
    const part = partOf(sequenceOfNote(notes, first));
    let words = BLOCK_EXTRA_WORDS + storedWords(notes, first);
    if (words > this.#freeWords) this.#freeWords = PAGE_WORDS;
    let end = from + 1;
    for (; end < offsets.length; end += 1) {
      const at = offsets[end]!;
      if (words + storedWords(notes, at) > this.#freeWords || !shareWindow(notes, first, at)) break;
      if (partOf(sequenceOfNote(notes, at)) !== part) break;
      const own = timeOf(at);
      if (times[own] !== times[time] || times[own + 1] !== times[time + 1]) break;
      words += storedWords(notes, at);
    }
    this.#freeWords -= words;
    return NoteBlock.of(notes, offsets.slice(from, end), times.subarray(time, time + 2));
  }

  /**
   * Applies the erasures that start at `offsets` in `erasures`, and returns the sequence numbers of
   * the notes erased.
   */
  #erase(erasures: Uint32Array, offsets: readonly number[]): number[] {
    const finder = new NoteFinder(this.#database);
    const hit: number[] = [];
    for (const erasure of offsets) {
      for (const [block, at] of finder.find(erasures, erasure)) {
        const sequence = sequenceOfNote(block.words, at);
        if (isErased(block.words, at) || sequence > sequenceOfNote(erasures, erasure)) continue;
        block.erase(at);
        tableOf(this.#database, 'note_row').put(block.sequence, block.encode());
        hit.push(sequence);
      }
    }
    return hit;
  }
}

/**
 * Inserts `value`, a block of remittance notes or a zero-filled placeholder for it, under the keys
 * of `block`. Also updates the Merkle trees that verify the table.
 */
export function insertBlock(database: Database, block: NoteBlock, value: Uint32Array): void {
  const { sequence, timestamp } = block;
  prepared(database, INSERT).run(sequence, timestamp, value);
  tableOf(database, 'note_row').track(sequence, value);
  tableOf(database, 'note_time').track(timestamp, sequence);
}

export function putErasedIndex(database: Database, index: number): void {
  tableOf(database, 'note_erasure').put(1, index);
}

/** Returns the offset in `events` of the audit event for the note at `notes[at]`. */
function eventOf(notes: Uint32Array, at: number, events: Uint32Array): number {
  const first = safeIntegerAt(events, EventRowWord.sequence);
  return (sequenceOfNote(notes, at) - first) * EVENT_ROW_WORDS;
}

/**
 * Asserts that the audit event derived from each note in the block equals the one in `events`,
 * because those events are stored nowhere else.
 */
function assertEvents(block: NoteBlock, events: Uint32Array): void {
  for (const at of block.offsets) {
    block.copyEvent(at, derivedEvent, 0);
    const event = eventOf(block.words, at, events);
    let word = 0;
    while (word < EVENT_ROW_WORDS && derivedEvent[word] === events[event + word]) word += 1;
    invariant(word === EVENT_ROW_WORDS, 'a note differs from its event');
  }
}
