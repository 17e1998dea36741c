import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { NoteWord } from '../../../ledger/note.ts';
import { packNote } from '../../../ledger/testing/notes.ts';
import { erasureOf, field, keyed, madeNote } from '../../core/books/notes.fixture.ts';
import { Noise } from '../../core/books/random.fixture.ts';
import { SnapshotTable } from '../../core/books/snapshot.ts';
import { SnapshotTotals } from '../../core/books/snapshot-totals.ts';
import { joinWords } from '../../core/words.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { openToRead } from '../file/connection.ts';
import { PART_SEQUENCES, readEntries } from '../notes/references.ts';
import { readState, SnapshotReader } from '../snapshot/reader.ts';
import { MadeBooks, rowsIn } from '../testing/made-books.ts';

function bytesBeside(file: string): Buffer {
  const folder = dirname(file);
  return Buffer.concat(readdirSync(folder).map((name) => readFileSync(join(folder, name))));
}

function marksBeside(file: string): Set<string> {
  return new Set(bytesBeside(file).toString('latin1').match(/<\d+>/g));
}

test('no byte of an erased note remains, in the books or in a replica that had it', async () => {
  const noise = new Noise(7);
  const [books, behind] = [0, 1].map(() => new MadeBooks(5));
  const notes = Array.from({ length: PART_SEQUENCES + 500 }, (_, i) =>
    madeNote(
      i,
      BigInt(noise.below(1e9)),
      `<${i}>`,
      `${'x'.repeat(noise.below(i % 9 ? 40 : 900))}<${i}>`,
    ),
  );
  for (let from = 0; from < notes.length; from += 10 + 2 * from) {
    for (const { writer, maker } of [books!, behind!]) {
      writer.commit(maker.next({ transfers: 20, notes: notes.slice(from, 10 + 3 * from) }));
    }
  }
  const isErased = (i: number) => i < 60 || i % 3 === 0;
  const reader = openToRead(books!.file);
  reader.exec('BEGIN');
  const entries = readEntries(reader, 0);
  const erasures = notes.filter((_, i) => isErased(i)).map((note) => erasureOf(note));
  books!.writer.commit(books!.maker.next({ notes: erasures }));
  expect(books!.writer.emptyWal()).toBe(false);
  expect(marksBeside(books!.file).size).toBe(notes.length);
  reader.exec('COMMIT');
  expect(books!.writer.emptyWal()).toBe(true);
  const left = new Set(readEntries(reader, 0));
  reader.close();
  const removed = entries.filter((entry) => !left.has(entry));
  expect(removed.length).toBeGreaterThan(PART_SEQUENCES / 4);
  const kept = notes.flatMap((_, i) => (isErased(i) ? [] : [`<${i}>`]));
  for (const file of [books!.file, await books!.copyOver(behind!.file)]) {
    expect(marksBeside(file).symmetricDifference(new Set(kept))).toEqual(new Set());
    const bytes = bytesBeside(file);
    // Four bytes may be anywhere by chance, so each entry is searched with the one after it.
    for (const entry of removed.filter((_, i) => i % 100 === 0)) {
      const at = entries.indexOf(entry);
      expect(bytes.includes(joinWords([entries.subarray(at, at + 2)]) as Buffer)).toBe(false);
    }
    books!.expectSound(file);
  }
});

test("a snapshot is refused if a note is missing, or doesn't match its event", () => {
  const books = new MadeBooks(0);
  const file = new CheckedFile(books.file);
  const has = readState(file);
  file.database.close();
  books.writer.commit(books.maker.next({ notes: [madeNote(1, 1n, 'R', 'text')] }));
  const reader = new SnapshotReader(books.file, has, null);
  const chunks = [...reader.chunks()];
  const copy = (change: (notes: Uint32Array) => Uint32Array) => () => {
    const totals = new SnapshotTotals(has);
    for (const { table, rows } of chunks) {
      totals.add({ table, rows: table === SnapshotTable.notes ? change(rows) : rows });
    }
    totals.finish(reader.offer.state);
  };
  expect(copy((notes) => notes)).not.toThrow();
  expect(copy((notes) => notes.subarray(0, 0))).toThrow('note 1 is missing');
  for (const word of [NoteWord.id, NoteWord.content, NoteWord.form]) {
    expect(copy((notes) => notes.with(word, 2))).toThrow('note 1 is not that of its event');
  }
});

test('the view shows the fields of notes as plain columns', () => {
  const books = new MadeBooks(0);
  const text = `=1+1 <script> ${'租'.repeat(100)}`;
  const pair = (key: string, value: string) =>
    field(5, Buffer.concat([field(1, key), field(2, value)]));
  const contents = [
    [
      field(1, 'R'),
      field(2, text),
      field(3, 'Li'),
      field(4, 'DE02'),
      pair('a', text),
      pair('b', ''),
    ],
    [field(3, 'Li')],
    [pair('k', '"')],
    [field(1, 'gone'), pair('k', 'v')],
  ];
  const notes = contents.map((fields, i) =>
    keyed(packNote(Buffer.concat(fields), i === 1 ? 0 : 2026_01_31), i + 1, 9n),
  );
  books.writer.commit(books.maker.next({ notes: [...notes, erasureOf(notes[3]!)] }));
  const id = (number: number) => String(number).padStart(32, '0');
  expect(rowsIn(books.file, 'SELECT * FROM note')).toEqual([
    [id(1), 9n, 'R', text, 'Li', 'DE02', JSON.stringify({ a: text, b: '' }), '2026-01-31', 0n, 1n],
    [id(2), 9n, null, null, 'Li', null, null, null, 0n, 2n],
    [id(3), 9n, null, null, null, null, '{"k":"\\""}', '2026-01-31', 0n, 3n],
    [id(4), 9n, null, null, null, null, null, '2026-01-31', 1n, 4n],
  ]);
});
