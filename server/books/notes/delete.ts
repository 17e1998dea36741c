import type { Database } from 'better-sqlite3';
import { NoteWord, noteEnd } from '../../../ledger/note.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { u64At } from '../../core/words.ts';
import type { Table } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { PART_PIECES, PART_SEQUENCES, partOf, removeEntries } from './references.ts';
import { readNotes } from './rows.ts';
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
    if (stays(notes, at)) continue;
    const entry = [u64At(notes, at + NoteWord.timestamp), sequenceOfNote(notes, at)] as const;
    tableOf(database, 'note_time').unlist({ start: entry, end: entry });
    gone.push(entry[1]);
  }
  deleteWithoutTrace(tableOf(database, 'note_row'), gone);
  const newest = partOf(lastSequence(database));
  const parts = Map.groupBy(gone, partOf);
  // The newest part has no index, and it may be an older one now.
  for (const number of new Set([...parts.keys(), newest])) {
    if (!tableOf(database, 'note_part').get(number)) continue;
    const first = number * PART_SEQUENCES;
    const hasNotes = readNotes(database, first - 1, first + PART_SEQUENCES - 1, 1).length > 0;
    if (hasNotes && number < newest) removeEntries(database, number, parts.get(number)!);
    else {
      const places = Array.from({ length: PART_PIECES }, (_, i) => number * PART_PIECES + i);
      deleteWithoutTrace(tableOf(database, 'note_reference'), places);
      deleteWithoutTrace(tableOf(database, 'note_part'), [number]);
    }
  }
}

/**
 * Deleting moves the rows nearby, and SQLite may leave copies of them that no later erasure would
 * reach (file/note-tables.ts). So they are overwritten in place while they move.
 */
function deleteWithoutTrace(table: Table, gone: readonly number[]): void {
  if (gone.length === 0) return;
  const [start, end] = [gone.slice(0, 1), gone.slice(-1)];
  const rows = [
    ...table.rows({ after: start, reversed: true, limit: NEIGHBOURS }),
    ...table.rows({ start, end }),
    ...table.rows({ after: end, limit: NEIGHBOURS }),
  ];
  for (const row of rows) table.put(...row.with(-1, Buffer.alloc((row.at(-1) as Buffer).length)));
  for (const key of gone) table.delete([key]);
  const deleted = new Set(gone);
  for (const row of rows) if (!deleted.has(Number(row[0]))) table.put(...row);
}
