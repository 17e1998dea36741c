/**
 * Finds the remittance information (notes) that a unit still stores for archived transfers, so that
 * it can be erased: notes of holds that were resolved after the archiving cut-off, notes whose
 * transfer is stored in another unit (ledger/horizon.ts), and notes that await deletion. No index
 * leads from such an id to its note, so the oldest notes are scanned, a page at a time.
 */
import { TransferWord } from '../../../ledger/layout.ts';
import { isErased, NOTE_HEAD_WORDS, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { equal } from '../../../ledger/u128.ts';
import { writeSafeU64 } from '../../../ledger/words.ts';
import { NOTE_KEY_WORDS, sequenceOfNote } from '../books/notes.ts';
import { concat, safeIntegerAt, u64At } from '../words.ts';
import { notesAt, rowOf } from './notes.ts';
import type { ReadSource } from './source.ts';

/**
 * Word offsets in a query that scans for the remittance information (notes) of archived transfers:
 * the sequence number of the last note scanned (u64), the timestamp at which to stop (u64), and the
 * transfer ids.
 */
export const OldNotesWord = { after: 0, through: 2, ids: 4 } as const;
/**
 * Word offset at which the matches begin in the result of a scan for archived transfers' remittance
 * information. Each is a header of NOTE_HEAD_WORDS, without the text. Before them comes the
 * position (u64) at which to continue the scan, or 0 at the end.
 */
export const OLD_NOTES_HEADS_WORD = 2;
/**
 * Maximum number of stored records of remittance information (notes) that one call scans, because
 * reads share the thread with consensus.
 */
export const OLD_NOTES_PAGE = 1_024;

export function scanOldNotes(source: ReadSource, query: Uint32Array): Uint32Array {
  const after = safeIntegerAt(query, OldNotesWord.after);
  const page = split(source.books.notesBetween(after, Number.MAX_SAFE_INTEGER, OLD_NOTES_PAGE));
  const last = page[OLD_NOTES_PAGE - 1];
  const next = new Uint32Array(OLD_NOTES_HEADS_WORD);
  if (last !== undefined && u64At(last, NoteWord.timestamp) <= u64At(query, OldNotesWord.through))
    writeSafeU64(next, 0, sequenceOfNote(last, 0));
  const dirty = last === undefined ? source.machine.dirtyNotes().flatMap(split) : [];
  const keys = [...page, ...dirty]
    .filter((note) => isRequested(query, note))
    .map((note) => note.subarray(0, NOTE_KEY_WORDS));
  const heads = notesAt(source, concat(keys)).flatMap((note) => headOf(source, note));
  return concat([next, ...heads]);
}

function isRequested(query: Uint32Array, note: Uint32Array): boolean {
  for (let at: number = OldNotesWord.ids; at < query.length; at += 4) {
    if (equal(note, NoteWord.id, query, at)) return true;
  }
  return false;
}

function headOf(source: ReadSource, note: Uint32Array | null): Uint32Array[] {
  if (note === null) return [];
  const head = note.slice(0, NOTE_HEAD_WORDS);
  const row = rowOf(source, note);
  if (row instanceof Uint32Array) return [head.with(NoteWord.ledger, row[TransferWord.ledger]!)];
  // A refused attempt at the transfer leaves an erased note too.
  return isErased(note, 0) ? [] : [head];
}

function split(notes: Uint32Array): Uint32Array[] {
  const all: Uint32Array[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) all.push(notes.subarray(at));
  return all;
}
