import { EVENT_ROW_WORDS, EventRowWord } from '../../../../ledger/layout.ts';
import {
  NOTE_HEAD_WORDS,
  NoteForm,
  NoteWord,
  noteEnd,
  referenceOf,
} from '../../../../ledger/note.ts';
import { rowsOf } from '../../../../ledger/testing/memory-books.ts';
import type { WriteBatch } from '../../../../ledger/write-batch.ts';
import type { Books } from '../../books/books.ts';
import { hasUserErasure, NOTE_KEY_WORDS, pageOfKeys, sequenceOfNote } from '../../books/notes.ts';
import { concat, u64At } from '../../words.ts';

/** Reads transfer notes as SQLite books would that have received these write batches. */
export function notesIn(
  writeBatches: readonly WriteBatch[],
): Pick<Books, 'notesAt' | 'notesBetween' | 'notesWithReference' | 'erasuresAfter'> {
  const keyOf = (words: Uint32Array) => words.subarray(0, NOTE_KEY_WORDS);
  const stored = () => {
    const byKey = new Map<string, Uint32Array>();
    for (const { notes } of writeBatches) {
      for (let at = 0; at < notes.length; at = noteEnd(notes, at)) {
        const note = notes.slice(at, noteEnd(notes, at));
        const key = keyOf(note).join();
        const head = byKey.get(key)?.slice(0, NOTE_HEAD_WORDS).with(NoteWord.form, NoteForm.erased);
        byKey.set(key, note[NoteWord.form] === NoteForm.erasure ? head! : note);
      }
    }
    return byKey;
  };
  return {
    notesAt: (keys) => {
      const byKey = stored();
      return [...rowsOf(keys, NOTE_KEY_WORDS)].map((key) => byKey.get(key.join()) ?? null);
    },
    notesBetween: (after, through, limit) => {
      const isWithin = (note: Uint32Array) =>
        sequenceOfNote(note, 0) > after && sequenceOfNote(note, 0) <= through;
      const notes = [...stored().values()].filter((note) => note !== undefined && isWithin(note));
      return concat(notes.slice(0, limit));
    },
    notesWithReference: (query) => {
      const found = [...stored().values()].filter((note) => {
        if (note === undefined) return false;
        const timestamp = u64At(note, NoteWord.timestamp);
        const isInRange = timestamp >= query.fromTimestamp && timestamp <= query.toTimestamp;
        return isInRange && Buffer.compare(referenceOf(note, 0), query.reference) === 0;
      });
      // Real books too may end a page early.
      return pageOfKeys(concat(found.map(keyOf)), { ...query, limit: 5 }, null);
    },
    erasuresAfter: (sequence, limit) =>
      writeBatches
        .flatMap(({ events }) => [...rowsOf(events, EVENT_ROW_WORDS)])
        .filter((row) => row[EventRowWord.sequence]! > sequence && hasUserErasure(row))
        .slice(0, limit),
  };
}
