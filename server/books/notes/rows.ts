import type { Database } from 'better-sqlite3';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { noteEnd } from '../../../ledger/note.ts';
import { BooksDamage } from '../file/checked-file.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { storedWords } from '../file/note-tables.ts';
import { prepared } from '../file/prepared.ts';
import { wordsOf } from '../file/with-crc.ts';

/** SQL joins many rows to one value, which takes a quarter of the time of a value a row. */
const joined = (rows: string): string =>
  `SELECT CAST(group_concat(row, '') AS BLOB) FROM (${rows})`;

const BETWEEN = joined(`SELECT row FROM note_row WHERE sequence > ? AND sequence <= ?
  ORDER BY sequence LIMIT ? + 0`);
const AT_TIME = joined('SELECT row FROM note_row WHERE timestamp = ? ORDER BY sequence');

/** Gives packed notes as `Books.notesBetween` does. */
export function readNotes(
  database: Database,
  after: number,
  through: number,
  limit: number,
): Uint32Array {
  return unseal(database, prepared(database, BETWEEN).pluck().get(after, through, limit));
}

/** Gives the packed notes of all transfers with this timestamp, ascending by sequence. */
export function readNotesAt(database: Database, timestamp: bigint): Uint32Array {
  if (timestamp >= 2n ** 63n) return new Uint32Array(0);
  return unseal(database, prepared(database, AT_TIME).pluck().get(timestamp));
}

/** Packs joined rows in their own memory, and throws if one is damaged. */
function unseal(database: Database, blob: unknown): Uint32Array {
  if (blob === null) return new Uint32Array(0);
  const damage = () => new BooksDamage(database.name, 'note_row', 'a row fails its CRC-32');
  if ((blob as Uint8Array).byteLength % WORD_BYTES !== 0) throw damage();
  const words = wordsOf(blob as Uint8Array);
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
