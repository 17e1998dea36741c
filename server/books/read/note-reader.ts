import { EVENT_ROW_WORDS, WORD_BYTES } from '../../../ledger/layout.ts';
import { NoteWord, noteEnd } from '../../../ledger/note.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import {
  NOTE_KEY_WORDS,
  pageOfKeys,
  type ReferencePage,
  type ReferenceQuery,
} from '../../core/books/notes.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { concat, u64At } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { stripCrc } from '../file/with-crc.ts';
import { candidatesIn, PART_SEQUENCES, partOf } from '../notes/references.ts';
import { lastSequence, NoteFinder, readNotes, scanNotes } from '../notes/rows.ts';

/**
 * Number of index partitions after which a search for remittance notes by payment reference returns
 * its page, which limits it to some milliseconds.
 */
const SEARCHED_PARTS_MAX = 512;

type PartRow = [number: bigint, first: bigint, last: bigint, fences: Buffer];

/**
 * Reads transfers' remittance information (notes) from a unit's SQLite file: by transfer, by audit
 * event number or by payment reference.
 */
export class NoteReader {
  readonly #file: CheckedFile;
  /**
   * Cached list of the partitions of the index of notes by payment reference, valid while their
   * table's checksum is unchanged. Every search needs the whole list, and it seldom changes.
   */
  #parts: { readonly checksum: number; readonly rows: readonly PartRow[] } | null = null;

  constructor(file: CheckedFile) {
    this.#file = file;
  }

  at(keys: Uint32Array): (Uint32Array | null)[] {
    const length = keys.length / NOTE_KEY_WORDS;
    const finder = new NoteFinder(this.#file.database);
    const newest = (key: number): Uint32Array | null => {
      const found = finder.find(keys, key).at(-1);
      if (found === undefined) return null;
      const [{ words }, at] = found;
      return words.slice(at, noteEnd(words, at));
    };
    return this.#reading(() => Array.from({ length }, (_, i) => newest(i * NOTE_KEY_WORDS)));
  }

  between(after: number, through: number, limit: number): Uint32Array {
    return this.#reading(() => readNotes(this.#file.database, after, through, limit));
  }

  withReference(query: ReferenceQuery): ReferencePage {
    return this.#reading(() => this.#search(query));
  }

  erasuresAfter(sequence: number, limit: number): Uint32Array[] {
    const checked = ([, blob]: unknown[]): Uint32Array => {
      const row = stripCrc(blob as Uint8Array, EVENT_ROW_WORDS);
      if (row === null)
        throw new BooksCorruption(this.#file.database.name, 'event', 'a row fails its CRC-32');
      return row;
    };
    const read = () =>
      tableOf(this.#file.database, 'event_erasure')
        .rows({ after: [sequence], limit })
        .map(checked);
    return this.#reading(read);
  }

  erasedIndex(): number {
    return Number(
      this.#reading(() => tableOf(this.#file.database, 'note_erasure').get(1))?.[1] ?? 0,
    );
  }

  /** Runs `read` in one transaction, and adds the file and table names to its errors. */
  #reading<T>(read: () => T): T {
    return this.#file.reading('note_row', () => tablesOf(this.#file.database).atomically(read));
  }

  /**
   * Returns one page of the remittance notes that have a payment reference. The index's partitions
   * may overlap in time, because imported transfers bring their own timestamps. So they are
   * searched in the order in which their time ranges begin (or end, if reversed), and the page is
   * complete up to the next unsearched one.
   */
  #search(query: ReferenceQuery): ReferencePage {
    const { database } = this.#file;
    const { reference, fromTimestamp: from, reversed, limit } = query;
    const to = query.toTimestamp < TIMESTAMP_MAX ? query.toTimestamp : TIMESTAMP_MAX;
    if (from > to) return { keys: NO_WORDS, next: null };
    const keysOf = (sequence: number): Uint32Array =>
      keysWithReference(readNotes(database, sequence - 1, sequence, 1), [0], query);
    const [newest, offsets] = scanNotes(database, partOf(lastSequence(database)) * PART_SEQUENCES);
    const found = [keysWithReference(newest, offsets, query)];
    const parts = this.#allParts()
      .filter(([, first, last]) => last >= from && first <= to)
      .sort((a, b) => Number(reversed ? b[2] - a[2] : a[1] - b[1]));
    let [searched, count] = [0, 0];
    for (const [number, first, last, fences] of parts) {
      const edge = reversed ? last : first;
      const isEnough = count >= limit || searched >= SEARCHED_PARTS_MAX;
      if (isEnough && (reversed ? edge < to : edge > from)) {
        return pageOfKeys(concat(found), query, edge);
      }
      searched += 1;
      const candidates = candidatesIn(database, Number(number), fences, reference);
      if (candidates.length === 0) continue;
      found.push(concat(candidates.map(keysOf)));
      count += found.at(-1)!.length / NOTE_KEY_WORDS;
    }
    return pageOfKeys(concat(found), query, null);
  }

  #allParts(): readonly PartRow[] {
    const table = tableOf(this.#file.database, 'note_part');
    const { checksum } = table;
    if (this.#parts?.checksum !== checksum) this.#parts = { checksum, rows: table.rows() };
    return this.#parts.rows;
  }
}

/**
 * Returns the transfer id and timestamp of each remittance note at `offsets` that matches the
 * query's payment reference and time range.
 */
function keysWithReference(
  rows: Uint32Array,
  offsets: readonly number[],
  query: ReferenceQuery,
): Uint32Array {
  const field = fieldOf(query.reference);
  const bytes = new Uint8Array(rows.buffer, rows.byteOffset, rows.byteLength);
  const keys: Uint32Array[] = [];
  for (const at of offsets) {
    if (rows[at + NoteWord.contentBytes]! < field.length) continue;
    const content = (at + NoteWord.content) * WORD_BYTES;
    if (!field.every((byte, i) => byte === bytes[content + i])) continue;
    const timestamp = u64At(rows, at + NoteWord.timestamp);
    if (timestamp >= query.fromTimestamp && timestamp <= query.toTimestamp)
      keys.push(rows.subarray(at, at + NOTE_KEY_WORDS));
  }
  return concat(keys);
}

/**
 * Returns `reference` encoded as protobuf field 1, which is how the content of a note with that
 * reference begins.
 */
function fieldOf(reference: Uint8Array): Uint8Array {
  const { length } = reference;
  const size = length < 0x80 ? [length] : [(length & 0x7f) | 0x80, length >>> 7];
  return Uint8Array.of(0x0a, ...size, ...reference);
}
