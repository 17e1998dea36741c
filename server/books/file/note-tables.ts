/**
 * Transfer notes (remittance data) are stored so that they can be erased without a trace. SQLite
 * leaves stale bytes in a page when it moves rows to another, even with `secure_delete`. But it
 * never moves the rows of an append-only table whose rows keep their size. So everything derived
 * from a note's content is stored in such tables, and an erasure overwrites it in place with as
 * many bytes. No B-tree key is derived from the content. Archiving deletes notes with special care
 * (notes/delete.ts).
 * The last copies are then in the WAL, which `BooksWriter.emptyWal` truncates.
 */

import { RECORD_KIND } from '../../../ledger/audit-layout.ts';
import { EventRowWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { ERASURE_REASON_WORD, ErasureReason, NoteWord } from '../../../ledger/note.ts';
import { IS_USER_ERASURE } from './checksums/layouts.ts';

/**
 * Whether the audit event at `events[at]` records that a user had a transfer's remittance
 * information (note) erased. The partial index event_erasure has exactly these events.
 */
export function isRequestedErasure(events: Uint32Array, at: number): boolean {
  return (
    (events[at + EventRowWord.kind]! & 0xff) === RECORD_KIND.erasure &&
    (events[at + EventRowWord.body + ERASURE_REASON_WORD]! & 0xff) === ErasureReason.requested
  );
}

/**
 * Schema of the tables for transfers' remittance information (notes).
 * - note_row: blocks of notes, from which their audit events are derived (notes/block.ts).
 * - note_part, note_reference: the index of notes by payment reference (notes/references.ts).
 * - note_erasure: at most one row, with the Raft log index of the latest erasure of a note.
 * - event_erasure: a partial index of the erasure events that users have requested.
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
  CREATE INDEX event_erasure ON event (sequence) WHERE ${IS_USER_ERASURE};
`;

/**
 * Position of the content in a packed note (a transfer's remittance information), as a 1-based byte
 * offset for SQL's substr.
 */
export const CONTENT_BYTE = NoteWord.content * WORD_BYTES + 1;
/**
 * Length in 32-bit words of the trailer of a stored block of remittance notes: 2 for a timestamp
 * that orders them among the transfers, and 1 for the CRC-32.
 */
export const TRAILER_WORDS = 3;
