import { EVENT_ROW_WORDS, EventRowWord } from '../../../ledger/layout.ts';
import { copyWords } from '../../../ledger/words.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { safeIntegerAt } from '../../core/words.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import type { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { blocksBetween } from '../notes/rows.ts';

const STORED_WORDS = EVENT_ROW_WORDS + 1;
const CHUNK_ROWS = 4_096;

/**
 * Returns up to `count` packed audit events that follow the sequence number `after`; they must not
 * have been archived. Events that record remittance notes are derived from the stored notes, and
 * all others come from the table `event`.
 */
export function readEvents(file: CheckedFile, after: number, count: number): Uint32Array {
  const rows = new Uint32Array(count * EVENT_ROW_WORDS);
  const read = (): number => {
    const { copied, hasLater } = copyStored(file, after, rows);
    if (copied === count) return count;
    const found = copied + file.reading('note_row', () => copyOfNotes(file, after, rows));
    for (let row = 0; row < Math.max(found, hasLater ? count : 0); row += 1) {
      if (sequenceAt(rows, row * EVENT_ROW_WORDS) !== after + 1 + row)
        throw lost(file, after + 1 + row);
    }
    return found;
  };
  const found = file.reading('event', () => tablesOf(file.database).atomically(read));
  return rows.subarray(0, found * EVENT_ROW_WORDS);
}

/** Yields all packed audit events after the sequence number `after`, in chunks. */
export function* eventChunks(file: CheckedFile, after: number): Generator<Uint32Array> {
  for (let last = after; ;) {
    const rows = readEvents(file, last, CHUNK_ROWS);
    if (rows.length === 0) return;
    last += rows.length / EVENT_ROW_WORDS;
    yield rows;
  }
}

/**
 * Copies rows of the table `event` into their slots in `rows`, whose first slot is for sequence
 * `after` + 1. `hasLater` means that an event beyond the last slot was seen, so every slot must end
 * up filled.
 */
function copyStored(
  file: CheckedFile,
  after: number,
  rows: Uint32Array,
): { copied: number; hasLater: boolean } {
  const limit = rows.length / EVENT_ROW_WORDS;
  const stored = tableOf(file.database, 'event').joined(
    { after: [after], limit },
    () => STORED_WORDS,
  );
  for (let at = 0, last = after; at < stored.length; at += STORED_WORDS) {
    const sequence = sequenceAt(stored, at);
    const isIntact = crc32OfWords(stored, at, EVENT_ROW_WORDS) === stored[at + EVENT_ROW_WORDS];
    if (!isIntact || sequence <= last) throw lost(file, last + 1);
    if (sequence > after + limit) return { copied: at / STORED_WORDS, hasLater: true };
    copyWords(stored, at, rows, (sequence - after - 1) * EVENT_ROW_WORDS, EVENT_ROW_WORDS);
    last = sequence;
  }
  return { copied: stored.length / STORED_WORDS, hasLater: false };
}

/**
 * Derives the audit events of notes into their slots in `rows`, whose first slot is for sequence
 * `after` + 1. Returns their number.
 */
function copyOfNotes(file: CheckedFile, after: number, rows: Uint32Array): number {
  const through = after + rows.length / EVENT_ROW_WORDS;
  let count = 0;
  for (const block of blocksBetween(file.database, after, through)) {
    if (!block.hasEvents) continue;
    for (const at of block.between(after, through)) {
      block.copyEvent(at, rows, (sequenceOfNote(block.words, at) - after - 1) * EVENT_ROW_WORDS);
      count += 1;
    }
  }
  return count;
}

function sequenceAt(rows: Uint32Array, at: number): number {
  return safeIntegerAt(rows, at + EventRowWord.sequence);
}

function lost(file: CheckedFile, sequence: number): BooksCorruption {
  return file.corrupt('event', `row ${sequence} is lost, or fails its CRC-32`);
}
