import type { Database } from 'better-sqlite3';
import { noteEnd } from '../../../ledger/note.ts';
import { concat } from '../../core/words.ts';
import { BooksDamage } from '../file/checksums/damage.ts';
import type { Range } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { storedWords } from '../file/note-tables.ts';

/** Gives packed notes as `Books.notesBetween` does. */
export function readNotes(
  database: Database,
  after: number,
  through: number,
  limit: number,
): Uint32Array {
  return unseal(database, storedNotes(database, { after: [after], end: [through], limit }));
}

/** Gives joined rows of note_row, each of which takes `rowWords`. */
export function storedNotes(database: Database, range: Range): Uint32Array {
  return tableOf(database, 'note_row').joined(range, rowWords);
}

export function rowWords(rows: Uint32Array, at: number): number {
  return storedWords(rows, at) + 1;
}

/** Gives the packed notes of all transfers with this timestamp, ascending by sequence. */
export function readNotesAt(database: Database, timestamp: bigint): Uint32Array {
  if (timestamp >= 2n ** 63n) return new Uint32Array(0);
  const range = { start: [timestamp, 0], end: [timestamp, Number.MAX_SAFE_INTEGER] };
  const sequences = tableOf(database, 'note_time')
    .rows(range)
    .map((row) => Number(row[1]));
  return concat(sequences.map((sequence) => readNotes(database, sequence - 1, sequence, 1)));
}

/** Packs joined rows in their own memory, and throws if one is damaged. */
function unseal(database: Database, words: Uint32Array): Uint32Array {
  const damage = () => new BooksDamage(database.name, 'note_row', 'a row fails its CRC-32');
  let end = 0;
  for (let at = 0; at < words.length; ) {
    const count = storedWords(words, at);
    const isSound =
      at + count < words.length && crc32OfWords(words, at, count) === words[at + count];
    if (!isSound) throw damage();
    const packed = noteEnd(words, at) - at;
    words.copyWithin(end, at, at + packed);
    end += packed;
    at += count + 1;
  }
  return words.subarray(0, end);
}
