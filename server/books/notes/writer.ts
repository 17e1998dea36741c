import type { Database } from 'better-sqlite3';
import { WORD_BYTES } from '../../../ledger/layout.ts';
import { isErased, NOTE_HEAD_WORDS, NoteForm, NoteWord, noteEnd } from '../../../ledger/note.ts';
import { copyWords } from '../../../ledger/words.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { sameId } from '../../core/books/row.ts';
import { u64At } from '../../core/words.ts';
import { prepared } from '../file/checksums/prepared.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { NUMBER_BYTES, numberAt, putNumber } from '../file/columns.ts';
import { NUMBERS } from '../file/connection.ts';
import { crc32OfWords } from '../file/crc32.ts';
import { storedWords } from '../file/note-tables.ts';
import { addPart, partOf, removeEntries } from './references.ts';
import { readNotesAt } from './rows.ts';

const INSERT = `INSERT OR FAIL INTO note_row
  SELECT ${numberAt('sequences')}, ${numberAt('timestamps')},
    substr(:rows, ${numberAt('starts')}, ${numberAt('lengths')})
  FROM temp.numbers WHERE i < :count`;

/**
 * Stores notes and applies erasures, both as a fold has them. The caller must roll back after an
 * error.
 */
export function putNotes(database: Database, notes: Uint32Array): void {
  // A table's first page becomes an inner one when it is full, and must not keep its rows then.
  database.pragma('secure_delete = FAST');
  const added: number[] = [];
  const erasures: number[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    (notes[at + NoteWord.form] === NoteForm.erasure ? erasures : added).push(at);
  }
  let last = lastSequence(database);
  const complete: number[] = [];
  for (const at of added) {
    const sequence = sequenceOfNote(notes, at);
    if (sequence <= last) throw new Error(`the note of event ${sequence} comes twice or late`);
    if (last > 0 && partOf(sequence) > partOf(last)) complete.push(partOf(last));
    last = sequence;
  }
  for (let from = 0; from < added.length; from += NUMBERS) {
    insert(database, notes, added.slice(from, from + NUMBERS));
  }
  for (const part of complete) addPart(database, part);
  const erased = erasures.flatMap((at) => erase(database, notes, at));
  for (const [part, sequences] of Map.groupBy(erased, partOf)) {
    if (part < partOf(last)) removeEntries(database, part, sequences);
  }
}

/** The result is 0 if there is no note. */
export function lastSequence(database: Database): number {
  return Number(tableOf(database, 'note_row').last()?.[0] ?? 0);
}

export function putErasedIndex(database: Database, index: number): void {
  tableOf(database, 'note_erasure').put(1, index);
}

function insert(database: Database, notes: Uint32Array, places: readonly number[]): void {
  const count = places.length;
  const column = () => new Uint32Array(count * (NUMBER_BYTES / WORD_BYTES));
  const [sequences, timestamps, starts, lengths] = [column(), column(), column(), column()];
  const rows = new Uint32Array(places.reduce((sum, at) => sum + storedWords(notes, at) + 1, 0));
  const [table, byTime] = [tableOf(database, 'note_row'), tableOf(database, 'note_time')];
  for (let row = 0, to = 0; row < count; row += 1) {
    const at = places[row]!;
    const words = storedWords(notes, at);
    copyWords(notes, at, rows, to, noteEnd(notes, at) - at);
    rows[to + words] = crc32OfWords(rows, to, words);
    putNumber(sequences, row, rows[to + NoteWord.sequence]!, rows[to + NoteWord.sequence + 1]!);
    putNumber(timestamps, row, rows[to + NoteWord.timestamp]!, rows[to + NoteWord.timestamp + 1]!);
    putNumber(starts, row, to * WORD_BYTES + 1, 0);
    putNumber(lengths, row, (words + 1) * WORD_BYTES, 0);
    table.listWords(sequenceOfNote(rows, to), rows, to, words + 1);
    byTime.list(u64At(rows, to + NoteWord.timestamp), sequenceOfNote(rows, to));
    to += words + 1;
  }
  prepared(database, INSERT).run({ sequences, timestamps, starts, lengths, rows, count });
}

/** Applies the erasure at `erasure`, and gives the sequences of the notes that it has hit. */
function erase(database: Database, erasures: Uint32Array, erasure: number): number[] {
  const notes = readNotesAt(database, u64At(erasures, erasure + NoteWord.timestamp));
  const hit: number[] = [];
  for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
    const sequence = sequenceOfNote(notes, at);
    if (isErased(notes, at) || sequence > sequenceOfNote(erasures, erasure)) continue;
    if (!sameId(notes, at + NoteWord.id, erasures, erasure + NoteWord.id)) continue;
    const words = storedWords(notes, at);
    const row = new Uint32Array(words + 1);
    copyWords(notes, at, row, 0, NOTE_HEAD_WORDS);
    row[NoteWord.form] = NoteForm.erased;
    row[words] = crc32OfWords(row, 0, words);
    tableOf(database, 'note_row').put(sequence, row);
    hit.push(sequence);
  }
  return hit;
}
