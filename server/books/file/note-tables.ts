/**
 * Notes are stored so that they can be erased. SQLite leaves stale bytes in a page when it
 * moves rows to another, even with `secure_delete`. It never moves the rows of a table that only
 * grows at its end and whose rows keep their size. So all that tells of a note's content lies in
 * such tables, and an erasure overwrites it in place with as many bytes. No B-tree has a key that
 * is made of the content. Archived notes are deleted with care (notes/delete.ts).
 * What remains then is the WAL, which `BooksWriter.emptyWal` removes.
 */

import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { EventRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { ERASURE_REASON_WORD, ErasureReason, NoteWord } from '../../../ledger/note.ts';
import { IS_ASKED_ERASURE } from './checksums/layouts.ts';

/** Tells whether the EVENT row at `at` meets the condition of the index event_erasure. */
export function isAskedErasure(events: Uint32Array, at: number): boolean {
  return (
    (events[at + EventRowWord.kind]! & 0xff) === RECORD_KIND.erasure &&
    (events[at + EventRowWord.body + ERASURE_REASON_WORD]! & 0xff) === ErasureReason.asked
  );
}

/**
 * - note_row: blocks of notes, which stand for their events too (notes/block.ts).
 * - note_part and note_reference: the index of references (notes/references.ts).
 * - note_erasure: at most one row, with `Books.erasedIndex`.
 * - event_erasure: the events of the erasures that users have asked for.
 */
export const NOTE_TABLES = `
  CREATE TABLE note_row (
    sequence INTEGER PRIMARY KEY,
    timestamp INTEGER NOT NULL,
    row BLOB NOT NULL
  ) STRICT;
  CREATE INDEX note_time ON note_row (timestamp);
  CREATE TABLE note_part (
    number INTEGER PRIMARY KEY,
    first_timestamp INTEGER NOT NULL,
    last_timestamp INTEGER NOT NULL,
    fences BLOB NOT NULL
  ) STRICT;
  CREATE TABLE note_reference (
    place INTEGER PRIMARY KEY,
    entries BLOB NOT NULL
  ) STRICT;
  CREATE TABLE note_erasure (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    log_index INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX event_erasure ON event (sequence) WHERE ${IS_ASKED_ERASURE};
`;

/** SQL counts bytes from 1. */
export const CONTENT_BYTE = NoteWord.content * WORD_BYTES + 1;
/** The row timestamp and the CRC-32 follow the notes of a block. */
export const TRAILER_WORDS = 3;
