/**
 * Finds the notes that a unit still stores of archived transfers: of holds that were resolved after the
 * horizon, remote ones (ledger/horizon.ts), and those that wait to be deleted. Nothing leads from such an
 * id to its note, so the oldest notes are scanned, a page at a time.
 */
import { TransferWord } from '../../../ledger/layout.ts';
import { isErased, NOTE_HEAD_WORDS, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { writeSafeU64 } from '../../../ledger/words.ts';
import { NOTE_KEY_WORDS, sequenceOfNote } from '../books/notes.ts';
import { sameId } from '../books/row.ts';
import { concat, safeIntegerAt, u64At } from '../words.ts';
import { notesAt, rowOf } from './notes.ts';
import type { Source } from './source.ts';

/** A query has the last sequence scanned (u64), the timestamp at which to stop (u64), and ids. */
export const OldNotesWord = { after: 0, through: 2, ids: 4 } as const;
/** An answer has the next query's `after`, or 0 at the end, and then heads of NOTE_HEAD_WORDS. */
export const OLD_NOTES_HEADS_WORD = 2;
/** Reads share the thread with consensus, so one call scans only so many notes. */
export const OLD_NOTES_PAGE = 1_024;

export function scanOldNotes(source: Source, query: Uint32Array): Uint32Array {
  const after = safeIntegerAt(query, OldNotesWord.after);
  const page = split(source.books.notesBetween(after, Number.MAX_SAFE_INTEGER, OLD_NOTES_PAGE));
  const last = page[OLD_NOTES_PAGE - 1];
  const next = new Uint32Array(OLD_NOTES_HEADS_WORD);
  if (last !== undefined && u64At(last, NoteWord.timestamp) <= u64At(query, OldNotesWord.through))
    writeSafeU64(next, 0, sequenceOfNote(last, 0));
  const dirty = last === undefined ? source.machine.dirtyNotes().flatMap(split) : [];
  const keys = [...page, ...dirty]
    .filter((note) => isAsked(query, note))
    .map((note) => note.subarray(0, NOTE_KEY_WORDS));
  const heads = notesAt(source, concat(keys)).flatMap((note) => headOf(source, note));
  return concat([next, ...heads]);
}

function isAsked(query: Uint32Array, note: Uint32Array): boolean {
  for (let at: number = OldNotesWord.ids; at < query.length; at += 4) {
    if (sameId(note, NoteWord.id, query, at)) return true;
  }
  return false;
}

function headOf(source: Source, note: Uint32Array | null): Uint32Array[] {
  if (note === null) return [];
  const head = note.slice(0, NOTE_HEAD_WORDS);
  const row = rowOf(source, note);
  if (row instanceof Uint32Array) return [head.with(NoteWord.ledger, row[TransferWord.ledger]!)];
  // An attempt that was refused leaves an erased note too.
  return isErased(note, 0) ? [] : [head];
}

function split(notes: Uint32Array): Uint32Array[] {
  const all: Uint32Array[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) all.push(notes.subarray(at));
  return all;
}
