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
import { addPart, type Part, PartBuilder, partOf, removeEntries } from './references.ts';
import { lastSequence, NoteFinder } from './rows.ts';

const INSERT = 'INSERT OR FAIL INTO note_row VALUES (?, ?, ?)';

/** A page has this much for its rows, none of which then needs an overflow page. */
const PAGE_WORDS = PAGE_BYTES / WORD_BYTES - 8;
/** A block takes this much of its page besides its notes, with what SQLite adds. */
const BLOCK_EXTRA_WORDS = TRAILER_WORDS + 6;

const NO_ROW_TIMESTAMP = new Uint32Array(2);
const derivedEvent = new Uint32Array(EVENT_ROW_WORDS);

/** Writes the tables of notes. The caller must roll back after an error. */
export class NoteWriter {
  readonly #database: Database;
  /**
   * Blocks are cut to fill the table's last page. This is a guess of its free words: a wrong one only
   * wastes space, until a block begins a page where the guess expects it to.
   */
  #freeWords = 0;
  /** The index of the newest part so far. Without it that part is read back when it is complete. */
  #newest: PartBuilder | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Stores notes and applies erasures, both as a fold has them. `events` are consecutive EVENT rows
   * with those of the notes among them. Notes behind a base have none.
   */
  put(notes: Uint32Array, events: Uint32Array | null): void {
    const database = this.#database;
    // A table's first page becomes an inner one when it is full, and must not keep its rows then.
    database.pragma('secure_delete = FAST');
    const added: number[] = [];
    const erasures: number[] = [];
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      (notes[at + NoteWord.form] === NoteForm.erasure ? erasures : added).push(at);
    }
    let last = lastSequence(database);
    // A transaction was rolled back.
    if (this.#newest?.sequence !== last) this.#newest = null;
    const complete = new Map<number, Part | undefined>();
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
    for (let from = 0; from < added.length; ) {
      const block = this.#nextBlock(notes, added, from, events);
      if (events !== null) assertEvents(block, events);
      insertBlock(database, block, block.encode());
      from += block.places.length;
    }
    for (const [number, part] of complete) addPart(database, number, part);
    for (const [part, sequences] of Map.groupBy(this.#erase(notes, erasures), partOf)) {
      if (part < partOf(last)) removeEntries(database, part, sequences);
      else this.#newest = null;
    }
  }

  /** Call this before notes are deleted. */
  forgetIndex(): void {
    this.#newest = null;
  }

  /** Makes a block of as many notes as may share one, from `places[from]` on. */
  #nextBlock(
    notes: Uint32Array,
    places: readonly number[],
    from: number,
    events: Uint32Array | null,
  ): NoteBlock {
    const times = events ?? NO_ROW_TIMESTAMP;
    const timeOf = (at: number): number =>
      events === null ? 0 : eventOf(notes, at, events) + EventRowWord.rowTimestamp;
    const first = places[from]!;
    const time = timeOf(first);
    const part = partOf(sequenceOfNote(notes, first));
    let words = BLOCK_EXTRA_WORDS + storedWords(notes, first);
    if (words > this.#freeWords) this.#freeWords = PAGE_WORDS;
    let end = from + 1;
    for (; end < places.length; end += 1) {
      const at = places[end]!;
      if (words + storedWords(notes, at) > this.#freeWords || !shareWindow(notes, first, at)) break;
      if (partOf(sequenceOfNote(notes, at)) !== part) break;
      const own = timeOf(at);
      if (times[own] !== times[time] || times[own + 1] !== times[time + 1]) break;
      words += storedWords(notes, at);
    }
    this.#freeWords -= words;
    return NoteBlock.of(notes, places.slice(from, end), times.subarray(time, time + 2));
  }

  /** Applies the erasures at these places, and gives the sequences of the notes that they have hit. */
  #erase(erasures: Uint32Array, places: readonly number[]): number[] {
    const finder = new NoteFinder(this.#database);
    const hit: number[] = [];
    for (const erasure of places) {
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

/** Inserts `value` under the keys of the block. */
export function insertBlock(database: Database, block: NoteBlock, value: Uint32Array): void {
  const { sequence, timestamp } = block;
  prepared(database, INSERT).run(sequence, timestamp, value);
  tableOf(database, 'note_row').list(sequence, value);
  tableOf(database, 'note_time').list(timestamp, sequence);
}

export function putErasedIndex(database: Database, index: number): void {
  tableOf(database, 'note_erasure').put(1, index);
}

/** Gives the place in `events` of the event of the note at `at`. */
function eventOf(notes: Uint32Array, at: number, events: Uint32Array): number {
  const first = safeIntegerAt(events, EventRowWord.sequence);
  return (sequenceOfNote(notes, at) - first) * EVENT_ROW_WORDS;
}

/** The events of notes are stored nowhere else, so the block must give each back word for word. */
function assertEvents(block: NoteBlock, events: Uint32Array): void {
  for (const at of block.places) {
    block.copyEvent(at, derivedEvent, 0);
    const event = eventOf(block.words, at, events);
    let word = 0;
    while (word < EVENT_ROW_WORDS && derivedEvent[word] === events[event + word]) word += 1;
    invariant(word === EVENT_ROW_WORDS, 'a note differs from its event');
  }
}
