import { expect, it } from 'vitest';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { ErasureReason, isErased, NOTE_BODY_WORDS, NoteWord } from '../note.ts';
import { packNote } from '../testing/notes.ts';
import { concat } from '../words.ts';
import { BackupErasures, erasuresOf, noteContentsOf, notesOf } from './notes.ts';

const noteOf = (id: number, text: string) => packNote(text).with(NoteWord.id, id);

function recordOf(kind: number, body: Uint32Array): Uint32Array {
  const record = new Uint32Array(AUDIT_RECORD_WORDS).with(AuditRecordWord.head, (kind << 8) | 1);
  record.set(body.subarray(0, NOTE_BODY_WORDS), AuditRecordWord.body);
  return record;
}

const noted = (note: Uint32Array) => recordOf(RECORD_KIND.note, note);
const erasure = (id: number, reason: number) =>
  recordOf(RECORD_KIND.erasure, Uint32Array.of(id, 0, 0, 0, 0, 0, 0, reason));

// An import was refused, and then booked with the same id and timestamp.
const [refused, booked, other] = [noteOf(1, 'first try'), noteOf(1, 'second'), noteOf(2, 'rent')];
const records = concat([
  noted(refused),
  erasure(1, ErasureReason.notBooked),
  noted(booked),
  noted(other),
]);
const contents = noteContentsOf(records, () => [booked, booked, other]);

it("returns each record's own content, or none", () => {
  expect(notesOf(records, contents)!.map((note) => isErased(note, 0) || note)).toEqual([
    true,
    booked,
    other,
  ]);
});

it('refuses a content that is changed, short, or of no record', () => {
  expect(notesOf(records, contents.with(NoteWord.content, 7))).toBeNull();
  expect(notesOf(records, contents.subarray(0, -1))).toBeNull();
  expect(notesOf(records, concat([contents, noteOf(3, 'more')]))).toBeNull();
});

it('erases earlier notes only, and beyond the cut only those that a user has erased', () => {
  const covered = (size: number, reason: number) => {
    const erasures = new BackupErasures(size);
    erasures.add(erasuresOf(erasure(1, reason), [], 10));
    return [9, 11].map((leaf) => erasures.erases(booked, leaf));
  };
  expect(covered(20, ErasureReason.notBooked)).toEqual([true, false]);
  expect(covered(10, ErasureReason.requested)).toEqual([true, false]);
  expect(covered(10, ErasureReason.notBooked)).toEqual([false, false]);
  expect(erasuresOf(records, notesOf(records, contents)!, 0)).toHaveLength(0);
});
