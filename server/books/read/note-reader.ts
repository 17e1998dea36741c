import { EVENT_ROW_WORDS, WORD_BYTES } from '../../../ledger/layout.ts';
import { NoteWord, noteEnd } from '../../../ledger/note.ts';
import {
  NOTE_KEY_WORDS,
  pageOfKeys,
  type ReferencePage,
  type ReferenceQuery,
} from '../../core/books/notes.ts';
import { sameId } from '../../core/books/row.ts';
import { concat, u64At } from '../../core/words.ts';
import { BooksDamage, type CheckedFile } from '../file/checked-file.ts';
import { CONTENT_BYTE, IS_ASKED_ERASURE } from '../file/note-tables.ts';
import { prepared } from '../file/prepared.ts';
import { stripCrc, wordsOf } from '../file/with-crc.ts';
import { candidatesIn, PART_SEQUENCES, partOf } from '../notes/references.ts';
import { readNotes, readNotesAt } from '../notes/rows.ts';
import { lastSequence } from '../notes/writer.ts';
import { TIMESTAMP_MAX } from './stored-rows.ts';

/** A search ends after this many parts of the index, which takes some milliseconds. */
const SEARCHED_PARTS_MAX = 512;

/** The plus keeps SQLite from using the index of timestamps, whose range may be all notes. */
const keysWhere = (sequences: string): string => `SELECT
    CAST(group_concat(substr(row, 1, ${NOTE_KEY_WORDS * WORD_BYTES}), '') AS BLOB)
  FROM note_row WHERE ${sequences} AND substr(row, ${CONTENT_BYTE}, length(:field)) = :field
    AND +timestamp BETWEEN :from AND :to`;
const NEWEST_KEYS = keysWhere('sequence >= :sequences');
const CANDIDATE_KEYS = keysWhere('sequence IN (SELECT value FROM json_each(:sequences))');

const partsBy = (edge: string, order: string): string => `SELECT number, ${edge}, fences
  FROM note_part WHERE last_timestamp >= :from AND first_timestamp <= :to ORDER BY 2 ${order}`;
const OLDEST_PARTS = partsBy('first_timestamp', 'ASC');
const NEWEST_PARTS = partsBy('last_timestamp', 'DESC');

const ERASURES = `SELECT row FROM event INDEXED BY event_erasure
  WHERE sequence > ? AND ${IS_ASKED_ERASURE} ORDER BY sequence LIMIT ? + 0`;

const NONE = new Uint32Array(0);

/** Reads notes as `Books` describes it. */
export class NoteReader {
  readonly #file: CheckedFile;

  constructor(file: CheckedFile) {
    this.#file = file;
  }

  at(keys: Uint32Array): (Uint32Array | null)[] {
    const length = keys.length / NOTE_KEY_WORDS;
    const read = () => Array.from({ length }, (_, i) => this.#newest(keys, i * NOTE_KEY_WORDS));
    return this.#reading(read);
  }

  between(after: number, through: number, limit: number): Uint32Array {
    return this.#reading(() => readNotes(this.#file.database, after, through, limit));
  }

  withReference(query: ReferenceQuery): ReferencePage {
    return this.#reading(() => this.#search(query));
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    const checked = (blob: unknown): Uint32Array => {
      const row = stripCrc(blob as Uint8Array, EVENT_ROW_WORDS);
      if (row === null)
        throw new BooksDamage(this.#file.database.name, 'event', 'a row fails its CRC-32');
      return row;
    };
    const read = () =>
      prepared(this.#file.database, ERASURES).pluck().all(sequence, limit).map(checked);
    return this.#reading(read);
  }

  erasedIndex(): number {
    const read = () => prepared(this.#file.database, 'SELECT log_index FROM note_erasure');
    return (this.#reading(() => read().pluck().get()) as number | null | undefined) ?? 0;
  }

  /** All statements of `read` see one state. */
  #reading<T>(read: () => T): T {
    return this.#file.reading('note_row', this.#file.database.transaction(read));
  }

  #newest(keys: Uint32Array, key: number): Uint32Array | null {
    const notes = readNotesAt(this.#file.database, u64At(keys, key + NoteWord.timestamp));
    let newest: Uint32Array | null = null;
    for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
      if (sameId(notes, at, keys, key)) newest = notes.subarray(at, noteEnd(notes, at));
    }
    return newest;
  }

  /**
   * Imported transfers bring their own timestamps, so parts may overlap in time. They are taken by
   * the edge that the search meets first, and all before the edge of the next one is then known.
   */
  #search(query: ReferenceQuery): ReferencePage {
    const { database } = this.#file;
    const { reference, fromTimestamp: from, reversed, limit } = query;
    const to = query.toTimestamp < TIMESTAMP_MAX ? query.toTimestamp : TIMESTAMP_MAX;
    if (from > to) return { keys: NONE, next: null };
    const field = fieldOf(reference);
    const keysOf = (sql: string, sequences: number | string): Uint32Array => {
      const blob = prepared(database, sql).pluck().get({ sequences, field, from, to });
      return blob === null ? NONE : wordsOf(blob as Uint8Array);
    };
    const found = [keysOf(NEWEST_KEYS, partOf(lastSequence(database)) * PART_SEQUENCES)];
    const parts = prepared(database, reversed ? NEWEST_PARTS : OLDEST_PARTS)
      .raw()
      .safeIntegers();
    let [searched, count] = [0, 0];
    for (const part of parts.iterate({ from, to })) {
      const [number, edge, fences] = part as [bigint, bigint, Uint8Array];
      const isEnough = count >= limit || searched >= SEARCHED_PARTS_MAX;
      if (isEnough && (reversed ? edge < to : edge > from)) {
        return pageOfKeys(concat(found), query, edge);
      }
      searched += 1;
      const candidates = candidatesIn(database, Number(number), fences, reference);
      if (candidates.length === 0) continue;
      found.push(keysOf(CANDIDATE_KEYS, JSON.stringify(candidates)));
      count += found.at(-1)!.length / NOTE_KEY_WORDS;
    }
    return pageOfKeys(concat(found), query, null);
  }
}

/** The content of a note with this reference begins with these bytes. */
function fieldOf(reference: Uint8Array): Uint8Array {
  const { length } = reference;
  const size = length < 0x80 ? [length] : [(length & 0x7f) | 0x80, length >>> 7];
  return Uint8Array.of(0x0a, ...size, ...reference);
}
