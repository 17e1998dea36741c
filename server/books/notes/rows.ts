import type { Database } from 'better-sqlite3';
import { NoteWord } from '../../../ledger/note.ts';
import { equal } from '../../../ledger/u128.ts';
import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import { concat, u64At } from '../../core/words.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import type { KeyRange } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { TRAILER_WORDS } from '../file/note-tables.ts';
import { NoteBlock, storedWords, valueWords, windowOf } from './block.ts';

/** Maximum number of note blocks that one statement reads. Each takes up to a page. */
const BLOCKS_AT_ONCE = 256;

/**
 * Returns the first `limit` packed notes (transfers' remittance information) whose audit event
 * sequence numbers are in (`after`, `through`]. Erased notes come without content.
 */
export function readNotes(
  database: Database,
  after: number,
  through: number,
  limit: number,
): Uint32Array {
  const notes: Uint32Array[] = [];
  let count = 0;
  for (const block of blocksBetween(database, after, through)) {
    const offsets = block.between(after, through).slice(0, limit - count);
    notes.push(...block.packed(offsets));
    count += offsets.length;
    if (count >= limit) break;
  }
  return concat(notes);
}

/**
 * Yields the stored blocks that may contain remittance notes with audit event sequence numbers in
 * (`after`, `through`]. Reads double in size, so a caller who stops early wastes few.
 */
export function* blocksBetween(
  database: Database,
  after: number,
  through: number,
): Generator<NoteBlock> {
  for (let last = after, limit = 1; last < through; limit = Math.min(2 * limit, BLOCKS_AT_ONCE)) {
    let blocks = readBlocks(database, { after: [last], end: [through], limit });
    // A block whose key is beyond `through` may still contain notes in the range.
    if (blocks.length === 0) blocks = readBlocks(database, { after: [last], limit: 1 });
    if (blocks.length === 0) return;
    for (const block of blocks) {
      if (block.sequence <= last) throw damage(database, `row ${block.sequence} is out of order`);
      last = block.sequence;
      yield block;
    }
  }
}

/**
 * Returns all stored blocks of remittance notes from audit event number `first` on, concatenated,
 * and the offset of each note. The table's Merkle tree verifies them; their CRC-32s are skipped,
 * because decoding many small blocks would double the time of a search.
 */
export function scanNotes(database: Database, first: number): [Uint32Array, number[]] {
  const values = tableOf(database, 'note_row').joined({ start: [first] }, valueWords);
  const offsets: number[] = [];
  for (let start = 0; start < values.length; start += valueWords(values, start)) {
    const end = start + valueWords(values, start) - TRAILER_WORDS;
    for (let at = start; at < end; at += storedWords(values, at)) offsets.push(at);
  }
  return [values, offsets];
}

/**
 * Returns the audit event sequence number of the newest stored remittance note, or 0 if there is
 * none.
 */
export function lastSequence(database: Database): number {
  return Number(tableOf(database, 'note_row').last()?.[0] ?? 0);
}

/**
 * Finds a transfer's remittance information (note) by the transfer's id and timestamp. It caches
 * blocks, so it must not outlive its SQLite transaction.
 */
export class NoteFinder {
  readonly #database: Database;
  /**
   * The stored blocks of notes that were read last, and the key of the short range of transfer
   * timestamps (window) that they cover. Cached because notes that are requested together are
   * usually stored together.
   */
  #last: { readonly window: bigint; readonly blocks: readonly NoteBlock[] } | null = null;

  constructor(database: Database) {
    this.#database = database;
  }

  /**
   * Returns the stored block and offset of every note of one transfer, oldest first. The transfer's
   * id and timestamp are read from the note-shaped record at `keys[key]`.
   */
  find(keys: Uint32Array, key: number): [block: NoteBlock, at: number][] {
    const timestamp = u64At(keys, key + NoteWord.timestamp);
    if (timestamp > TIMESTAMP_MAX) return [];
    const window = windowOf(timestamp);
    if (this.#last?.window !== window) this.#last = { window, blocks: this.#blocksAt(window) };
    const ofEarlierReleases = timestamp === window ? [] : this.#blocksAt(timestamp);
    const found: [NoteBlock, number][] = [];
    for (const block of [...ofEarlierReleases, ...this.#last.blocks]) {
      for (const at of block.offsets) {
        if (!equal(block.words, at + NoteWord.id, keys, key + NoteWord.id)) continue;
        if (u64At(block.words, at + NoteWord.timestamp) === timestamp) found.push([block, at]);
      }
    }
    return found;
  }

  #blocksAt(timestamp: bigint): NoteBlock[] {
    return tableOf(this.#database, 'note_time')
      .rows<[bigint, bigint]>({ start: [timestamp, 0], end: [timestamp, Number.MAX_SAFE_INTEGER] })
      .flatMap(([, key]) => readBlocks(this.#database, { start: [key], end: [key] }));
  }
}

function readBlocks(database: Database, range: KeyRange): NoteBlock[] {
  const values = tableOf(database, 'note_row').joined(range, valueWords);
  const blocks: NoteBlock[] = [];
  for (let at = 0; at < values.length;) {
    const block = NoteBlock.decode(values.subarray(at, at + valueWords(values, at)));
    if (block === null) throw damage(database, 'a row fails its CRC-32');
    blocks.push(block);
    at += block.words.length;
  }
  return blocks;
}

function damage(database: Database, text: string): BooksCorruption {
  return new BooksCorruption(database.name, 'note_row', text);
}
