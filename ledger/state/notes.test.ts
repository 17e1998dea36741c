import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { AUDIT_RECORD_WORDS, AuditRecordWord, RECORD_KIND } from '../audit-layout.ts';
import { eraseNotesSubBatch } from '../entry-builder.ts';
import { RuleVersion, TransferFlag, TransferWord } from '../layout.ts';
import { contentOf, matchesHash, NoteForm, NoteWord, referenceOf } from '../note.ts';
import { CREATED, InternalStatus, TransferStatus as S } from '../status.ts';
import { packCommand, unpackResults } from '../testing/commands.ts';
import { packNote, unpackNotes, withNotes } from '../testing/notes.ts';
import { getWords, putWords, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { BANK, PAYEE, PAYER, TwoUnits } from '../testing/two-units.ts';

const { noted, linked, pending, postPendingTransfer } = TransferFlag;
const NOBODY = accountIn(2, 7);

type Noted = Partial<TransferFields> & { note?: string };

/** Applies transfers and returns their results. One with a `note` gets the flag `noted`. */
function book(units: TwoUnits, transfers: Noted[], overUnits = false) {
  const events = transfers.map(({ note, flags = 0, ...fields }) =>
    transferOf({ debit: PAYER, credit: BANK, ...fields, flags: note ? flags | noted : flags }),
  );
  const subBatch = packCommand({ kind: 'transfers', events, balances: false, overUnits });
  const notes = transfers.flatMap(({ note }) => (note ? [packNote(note)] : []));
  return unpackResults(units.of(1).commit(withNotes(subBatch, notes)), 0);
}

const flagsOf = (row: Uint32Array) => row[TransferWord.codeAndFlags]! >>> 16;
const stored = (units: TwoUnits, unit = 1) =>
  units.of(unit).plain.dirtyNotes().flatMap(unpackNotes);
const texts = (units: TwoUnits, unit = 1) =>
  stored(units, unit).map(({ id, content }) => [id, content]);

it('stores the notes of booked transfers under their ids and timestamps, and no others', () => {
  const units = new TwoUnits();
  const results = book(units, [
    { id: 1n, note: 'rent' },
    { id: 2n },
    { id: 3n, note: 'refused', code: 0 },
    { id: 4n, note: 'undone', flags: linked },
    { id: 5n, note: 'broke it', credit: PAYER },
    { id: 6n, note: '工资', flags: pending },
    { id: 1n, note: 'again' },
  ]);
  expect(stored(units)).toEqual([
    { id: 1n, timestamp: results[0]!.timestamp, form: NoteForm.whole, content: 'rent' },
    { id: 6n, timestamp: results[5]!.timestamp, form: NoteForm.whole, content: '工资' },
  ]);
});

it('gives a post the flag of its own note, and not that of its pending transfer', () => {
  const units = new TwoUnits();
  const post = { flags: postPendingTransfer, amount: 0n };
  book(units, [
    { id: 1n, flags: pending, note: 'hold' },
    { id: 2n, flags: pending },
    { id: 3n, pendingId: 1n, ...post },
    { id: 4n, pendingId: 2n, ...post, note: 'post' },
  ]);
  const rows = units.of(1).plain.dirtyRows(0n, 2n ** 63n, false, 9);
  expect(rows.map((row) => flagsOf(row) & noted)).toEqual([noted, 0, 0, noted]);
});

it('keeps the note of a crossing in the unit where it began, by the timestamp of both legs', () => {
  const units = new TwoUnits();
  for (const id of [1n, 2n]) {
    const [opened] = book(units, [{ id, credit: PAYEE, note: `across ${id}` }]);
    expect(opened!.status).toBe(InternalStatus.crossing_opened);
    units.settle();
    for (const { plain } of units.all.slice(0, 2)) {
      const [row] = plain.dirtyRows(0n, 2n ** 63n, true, 1);
      expect(getWords(row!, TransferWord.timestamp, 2)).toBe(stored(units).at(-1)!.timestamp);
      expect(flagsOf(row!)).toBe(noted);
    }
  }
  expect(stored(units, 2)).toEqual([]);
});

it.each([
  ['transfer', [{ id: 1n, credit: NOBODY, note: 'a' }]],
  [
    'chain',
    [
      { id: 1n, flags: linked, note: 'a' },
      { id: 2n, credit: NOBODY },
    ],
  ],
])('erases the note of a %s that another unit refuses', (_, transfers) => {
  const units = new TwoUnits();
  book(units, transfers, transfers.length > 1);
  units.settle();
  const [note, erasure, ...more] = stored(units);
  expect(erasure).toEqual({ ...note, form: NoteForm.erasure, content: null });
  expect([more, stored(units, 2)]).toEqual([[], []]);
});

it('detects a retry that has lost or gained a note', () => {
  const units = new TwoUnits();
  book(units, [{ id: 1n, note: 'a' }, { id: 2n }]);
  const again = book(units, [{ id: 1n }, { id: 2n, note: 'b' }, { id: 1n, note: 'a' }]);
  const differs = S.exists_with_different_note;
  expect(again.map(({ status }) => status)).toEqual([differs, differs, S.exists]);
  expect(texts(units)).toEqual([[1n, 'a']]);
});

it('refuses the flag in a sub-batch without notes, also on the fast paths', () => {
  const units = new TwoUnits().book(1n).complete();
  const events = [BANK, PAYEE].map((credit) =>
    transferOf({ id: 2n, debit: PAYER, credit, flags: noted }),
  );
  const statuses = units.of(1).statuses({ kind: 'transfers', events, balances: false });
  expect(statuses).toEqual([S.reserved_flag, S.reserved_flag]);
});

it('rejects as malformed an entry that is missing a note, or has one under an older rule version', () => {
  const events = [transferOf({ id: 1n, debit: PAYER, credit: BANK, flags: noted })];
  const subBatch = packCommand({ kind: 'transfers', events, balances: false });
  expect(() => new TwoUnits().of(1).commit(withNotes(subBatch, []))).toThrow('a note is missing');
  const old = new TwoUnits().of(1);
  old.ruleVersion = RuleVersion.notes - 1;
  expect(() => old.commit(withNotes(subBatch, [packNote('a')]))).toThrow('has no notes');
});

it('gives the audit log the hash and the erasure, and nothing of the text', () => {
  const units = new TwoUnits();
  const unit = units.of(1);
  const { status, timestamp } = book(units, [{ id: 9n, note: 'private' }])[0]!;
  expect(status).toBe(CREATED);
  const item = new Uint32Array(8);
  putWords(item, NoteWord.id, 4, 9n);
  putWords(item, NoteWord.timestamp, 2, timestamp);
  unit.commit(eraseNotesSubBatch(item));
  expect(unpackNotes(unit.batch()!.notes).map(({ form }) => form)).toEqual([0, NoteForm.erasure]);
  expect(unit.forgetful.dirtyNotes().flatMap(unpackNotes)).toEqual([]);
  const { records } = unit.books.readAudit({ row: 0n, event: 0 }, 100);
  const [note, erasure] = [2, 1].map((back) => records.slice(-back * AUDIT_RECORD_WORDS));
  expect([note![0]! >>> 8, erasure![0]! >>> 8]).toEqual([RECORD_KIND.note, RECORD_KIND.erasure]);
  const nonce = Buffer.from(Uint32Array.of(1, 1, 1, 1).buffer);
  const hash = createHash('sha256').update(nonce).update('private').digest();
  expect(Buffer.from(note!.buffer, (AuditRecordWord.body + NoteWord.hash) * 4, 32)).toEqual(hash);
  expect(Buffer.from(records.buffer).includes('private')).toBe(false);
});

it('detects changed content by its hash, and reads references of any length', () => {
  for (const length of [1, 127, 128, 140]) {
    const prefix = length < 128 ? [length] : [length | 0x80, 1];
    const note = packNote(Uint8Array.of(0x0a, ...prefix, ...Buffer.alloc(length, 'r'), 0x12, 0));
    expect(Buffer.from(referenceOf(note, 0)).toString()).toBe('r'.repeat(length));
    expect(matchesHash(note, 0)).toBe(true);
    contentOf(note, 0)[2]! ^= 1;
    expect(matchesHash(note, 0)).toBe(false);
  }
  expect(referenceOf(packNote(Uint8Array.of(0x12, 1, 65)), 0)).toHaveLength(0);
});
