import type { Database } from 'better-sqlite3';
import { noteEnd } from '../../../ledger/note.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import type { CheckedTable, KeyRange } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { PAGE_BYTES } from '../file/connection.ts';
import type { NoteBlock } from './block.ts';
import { PART_CHUNKS, PART_SEQUENCES, partOf, removeEntries } from './references.ts';
import { blocksBetween, lastSequence, readNotes } from './rows.ts';
import { insertBlock } from './writer.ts';

/**
 * Bytes of rows on each side of a deletion that SQLite might move. It rebalances among 3 pages,
 * which hold less than this.
 */
const NEIGHBOUR_BYTES = 4 * PAGE_BYTES;

type Row = [key: bigint, ...columns: bigint[], value: Buffer];

/**
 * Deletes the stored remittance notes among `notes` for which `stays` is false, and removes them
 * from the index by payment reference.
 */
export function deleteNotes(
  database: Database,
  notes: Uint32Array,
  stays: (notes: Uint32Array, at: number) => boolean,
): void {
  const gone: number[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    if (!stays(notes, at)) gone.push(sequenceOfNote(notes, at));
  }
  if (gone.length > 0) deleteFromBlocks(database, gone);
  const newest = partOf(lastSequence(database));
  const parts = Map.groupBy(gone, partOf);
  // The newest part must have no index, and after this deletion an indexed part may be the newest.
  for (const number of new Set([...parts.keys(), newest])) {
    if (!tableOf(database, 'note_part').get(number)) continue;
    const first = number * PART_SEQUENCES;
    const hasNotes = readNotes(database, first - 1, first + PART_SEQUENCES - 1, 1).length > 0;
    if (hasNotes && number < newest) removeEntries(database, number, parts.get(number)!);
    else {
      const offsets = Array.from({ length: PART_CHUNKS }, (_, i) => number * PART_CHUNKS + i);
      deleteWithoutTrace(tableOf(database, 'note_reference'), offsets);
      deleteWithoutTrace(tableOf(database, 'note_part'), [number]);
    }
  }
}

/**
 * Deletes the remittance notes with these ascending audit event sequence numbers. A stored block
 * that keeps some of its notes is replaced by a smaller one.
 */
function deleteFromBlocks(database: Database, sequences: readonly number[]): void {
  const gone = new Set(sequences);
  const keys: number[] = [];
  const rests: NoteBlock[] = [];
  for (const block of blocksBetween(database, sequences[0]! - 1, sequences.at(-1)!)) {
    const offsets = block.offsets.filter((at) => !gone.has(sequenceOfNote(block.words, at)));
    if (offsets.length === block.offsets.length) continue;
    const entry = [block.timestamp, block.sequence];
    tableOf(database, 'note_time').untrack({ start: entry, end: entry });
    keys.push(block.sequence);
    if (offsets.length > 0) rests.push(block.only(offsets));
  }
  const table = tableOf(database, 'note_row');
  deleteWithoutTrace(table, keys, () => {
    for (const rest of rests) insertBlock(database, rest, new Uint32Array(rest.words.length));
  });
  for (const rest of rests) table.put(rest.sequence, rest.encode());
}

/**
 * Deletes the rows with the ascending keys `gone`, leaving no stale bytes. A delete moves
 * neighbouring rows, and SQLite may leave copies that no later erasure would reach
 * (file/note-tables.ts). So the neighbours are zeroed first, and restored afterwards. Inserts move
 * rows too, so `insertBlanks` runs in between, to add zero-filled rows in the gap.
 */
function deleteWithoutTrace(
  table: CheckedTable,
  gone: readonly number[],
  insertBlanks?: () => void,
): void {
  const [start, end] = [gone.slice(0, 1), gone.slice(-1)];
  const rows = [
    ...neighbours(table, { after: start, reversed: true }),
    ...table.rows<Row>({ start, end }),
    ...neighbours(table, { after: end }),
  ];
  for (const row of rows) table.put(...row.with(-1, Buffer.alloc(bytesOf(row))));
  for (const key of gone) table.delete([key]);
  insertBlanks?.();
  const deleted = new Set(gone);
  for (const row of rows) if (!deleted.has(Number(row[0]))) table.put(...row);
}

function* neighbours(table: CheckedTable, range: KeyRange): Generator<Row> {
  let bytes = 0;
  for (const row of table.each<Row>(range)) {
    yield row;
    bytes += bytesOf(row);
    if (bytes >= NEIGHBOUR_BYTES) return;
  }
}

function bytesOf(row: Row): number {
  return (row.at(-1) as Buffer).length;
}
