import type { Database } from 'better-sqlite3';
import { noteEnd } from '../../../ledger/note.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { prepared } from '../file/prepared.ts';
import { PART_PIECES, PART_SEQUENCES, partOf, removeEntries } from './references.ts';
import { lastSequence } from './writer.ts';

/** SQLite moves rows between three pages, which hold fewer rows than this. */
const NEIGHBOURS = 256;

/** Deletes those of these stored notes that don't stay, and takes them out of the index. */
export function deleteNotes(
  database: Database,
  notes: Uint32Array,
  stays: (notes: Uint32Array, at: number) => boolean,
): void {
  const gone: number[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    if (!stays(notes, at)) gone.push(sequenceOfNote(notes, at));
  }
  deleteWithoutTrace(database, 'note_row', 'sequence', 'row', gone);
  const newest = partOf(lastSequence(database));
  const has = (table: string, where: string, ...values: number[]): boolean =>
    prepared(database, `SELECT 1 FROM ${table} WHERE ${where}`).get(...values) !== undefined;
  const parts = Map.groupBy(gone, partOf);
  // The newest part has no index, and it may be an older one now.
  for (const number of new Set([...parts.keys(), newest])) {
    if (!has('note_part', 'number = ?', number)) continue;
    const first = number * PART_SEQUENCES;
    const hasNotes = has('note_row', 'sequence BETWEEN ? AND ?', first, first + PART_SEQUENCES - 1);
    if (hasNotes && number < newest) removeEntries(database, number, parts.get(number)!);
    else {
      const places = Array.from({ length: PART_PIECES }, (_, i) => number * PART_PIECES + i);
      deleteWithoutTrace(database, 'note_reference', 'place', 'entries', places);
      deleteWithoutTrace(database, 'note_part', 'number', 'fences', [number]);
    }
  }
}

/**
 * Deleting moves the rows nearby, and SQLite may leave copies of them that no later erasure would
 * reach (file/note-tables.ts). So they are overwritten in place while they move.
 */
function deleteWithoutTrace(
  database: Database,
  table: string,
  key: string,
  column: string,
  gone: readonly number[],
): void {
  if (gone.length === 0) return;
  const read = (where: string, ...values: number[]) =>
    prepared(database, `SELECT ${key}, ${column} FROM ${table} WHERE ${key} ${where}`)
      .raw()
      .all(...values) as [number, Buffer][];
  const [first, last] = [gone[0]!, gone.at(-1)!];
  const rows = [
    ...read(`< ? ORDER BY 1 DESC LIMIT ${NEIGHBOURS}`, first),
    ...read('BETWEEN ? AND ?', first, last),
    ...read(`> ? ORDER BY 1 LIMIT ${NEIGHBOURS}`, last),
  ];
  const put = prepared(database, `UPDATE ${table} SET ${column} = ? WHERE ${key} = ?`);
  for (const [at, value] of rows) put.run(Buffer.alloc(value.length), at);
  for (const at of gone) prepared(database, `DELETE FROM ${table} WHERE ${key} = ?`).run(at);
  for (const [at, value] of rows) put.run(value, at);
}
