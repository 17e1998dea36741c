import Sqlite from 'better-sqlite3';
import { expect, test } from 'vitest';
import { NoteWord } from '../../../ledger/note.ts';
import { erasureOf, headOf, madeNote } from '../../core/books/notes.fixture.ts';
import { PART_SEQUENCES } from '../notes/references.ts';
import { MadeBooks } from '../testing/made-books.ts';
import { verifyBooks } from './verify.ts';

function booksWith(notes: Uint32Array[]): MadeBooks {
  const books = new MadeBooks(0);
  books.writer.commit(books.maker.next({ notes }));
  return books;
}

function differenceIn(file: string): string | null {
  const { difference } = verifyBooks(file, () => {});
  return difference && `${difference.table}: ${difference.expected}`;
}

test('corruption of notes or of the index of references is detected', () => {
  const notes = Array.from({ length: PART_SEQUENCES }, (_, i) => madeNote(i, BigInt(i), `R${i}`));
  const books = booksWith(notes);
  const before = new Sqlite(books.file, { readonly: true });
  const hexOf = (sql: string) => `x'${before.prepare(sql).pluck().get() as string}'`;
  const row = hexOf('SELECT hex(row) FROM note_row WHERE sequence = 32');
  const piece = hexOf('SELECT hex(entries) FROM note_reference WHERE place = 8');
  before.close();
  books.writer.commit(books.maker.next({ notes: [erasureOf(notes[7]!)] }));
  books.expectSound();
  const cases = {
    [`UPDATE note_row SET row = ${row} WHERE sequence = 32`]: 'note_row: an erased note',
    [`UPDATE note_reference SET entries = ${piece} WHERE place = 8`]:
      'note_reference: the index of its notes',
    'DELETE FROM note_row WHERE sequence = 32': 'event: sound rows',
    'UPDATE note_row SET timestamp = 0 WHERE sequence = 32': 'note_row: 31',
    'UPDATE note_row SET row = zeroblob(length(row)) WHERE sequence = 32': 'note_row: sound rows',
    'UPDATE note_part SET last_timestamp = 9': `note_part: ${PART_SEQUENCES - 2}`,
  };
  for (const [sql, expected] of Object.entries(cases)) {
    expect(differenceIn(books.damagedBy(sql))).toBe(expected);
  }
});

test('a content must fit its hash, and may be missing only after an erasure', () => {
  const forged = madeNote(1, 1n, 'R');
  forged[NoteWord.nonce]! += 1;
  expect(differenceIn(booksWith([forged]).file)).toBe('note_row: the content of its hash');
  const head = headOf(madeNote(1, 1n, 'R'));
  expect(differenceIn(booksWith([erasureOf(head), head]).file)).toBe(
    'note_row: its content or an erasure',
  );
  expect(differenceIn(booksWith([head, erasureOf(head)]).file)).toBe(null);
});

test('an index that is built over several commits is that of the stored notes', () => {
  const books = new MadeBooks(0);
  const length = PART_SEQUENCES / 2;
  for (let round = 0; round < 7; round += 1) {
    const ids = Array.from({ length }, (_, i) => round * length + i);
    const notes = ids.map((id) => madeNote(id, BigInt(id ^ 0x70), `R${id}`));
    // The third part is still open when one of its notes is erased.
    if (round === 4) notes.push(erasureOf(notes[9]!));
    books.writer.commit(books.maker.next({ notes }));
  }
  books.expectSound();
});

test('the notes of a commit that is rolled back leave nothing in the index', () => {
  const books = new MadeBooks(0);
  const length = PART_SEQUENCES / 2;
  for (let round = 0; round < 5; round += 1) {
    const ids = Array.from({ length }, (_, i) => round * length + i);
    const batch = books.maker.next({ notes: ids.map((id) => madeNote(id, BigInt(id), `R${id}`)) });
    if (round === 2 || round === 3) {
      const events = batch.events.with(-1, 9);
      expect(() => books.writer.commit({ ...batch, events })).toThrow('differs from its event');
    }
    books.writer.commit(batch);
  }
  books.expectSound();
});
