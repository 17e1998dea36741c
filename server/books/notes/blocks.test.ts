import { readFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { EVENT_ROW_WORDS, EventRowWord } from '../../../ledger/layout.ts';
import { NoteWord } from '../../../ledger/note.ts';
import { erasureOf, headOf, keyOf, madeNote } from '../../core/books/notes.fixture.ts';
import { sequenceOfNote } from '../../core/books/notes.ts';
import { Noise } from '../../core/books/random.fixture.ts';
import { concat, u64At } from '../../core/words.ts';
import { CheckedFile } from '../file/checked-file.ts';
import { tablesOf } from '../file/checksums/tables.ts';
import { pagesOf } from '../file/pages.ts';
import { appendCrc } from '../file/with-crc.ts';
import { readEvents } from '../read/events.ts';
import { NoteReader } from '../read/note-reader.ts';
import { bless } from '../testing/bless.ts';
import { MadeBooks, rowsIn } from '../testing/made-books.ts';
import { deleteNotes } from './delete.ts';

const NOW = 1_800_000_000_000_000_000n;

function open(path: string): CheckedFile {
  const file = new CheckedFile(path);
  onTestFinished(() => void file.database.close());
  return file;
}

/** The notes have consecutive timestamps, as those of a batch do. */
function batch(first: number, length: number, textBytes: () => number): Uint32Array[] {
  return Array.from({ length }, (_, i) =>
    madeNote(first + i, NOW + BigInt(first + i), `<${first + i}>`, 'x'.repeat(textBytes())),
  );
}

/** Gives each note and its event a row of its own, as release 0.4.0 did. */
function storeSingly(books: MadeBooks, notes: Uint32Array[], events: Uint32Array): void {
  const database = new Sqlite(books.file).exec('BEGIN; DELETE FROM note_row');
  for (const note of notes) {
    const sequence = sequenceOfNote(note, 0);
    const event = events.subarray((sequence - 1) * EVENT_ROW_WORDS, sequence * EVENT_ROW_WORDS);
    database
      .prepare('INSERT INTO event VALUES (?, ?)')
      .run(sequence, appendCrc(event, event.length));
    database
      .prepare('INSERT INTO note_row VALUES (?, ?, ?)')
      .run(sequence, u64At(note, NoteWord.timestamp), appendCrc(note, note.length));
  }
  bless(database.exec('COMMIT')).close();
  books.reopen();
}

test('events and notes read back as written, from single rows, blocks and a snapshot', async () => {
  const noise = new Noise(3);
  const books = new MadeBooks(0);
  const notes: Uint32Array[] = [];
  let events: Uint32Array = new Uint32Array(0);
  for (let round = 0; round < 20; round += 1) {
    const added = batch(notes.length, 1 + noise.below(round % 2 ? 3 : 90), () => noise.below(900));
    const all = [...added];
    notes.push(...added);
    for (let i = 0; round > 3 && i < 8; i += 1) {
      const hit = noise.below(notes.length - added.length);
      all.splice(noise.below(all.length), 0, erasureOf(notes[hit]!));
      notes[hit] = headOf(notes[hit]!);
    }
    const fold = books.maker.next({ accounts: 2, transfers: 3, notes: all });
    events = concat([events, fold.events]);
    books.writer.commit(fold);
    if (round === 3) storeSingly(books, notes, events);
  }
  const empty = new MadeBooks(0);
  for (const path of [books.file, await books.copyOver(empty.file)]) {
    books.expectSound(path);
    const file = open(path);
    const reader = new NoteReader(file);
    expect(reader.at(concat(notes.map(keyOf))).join(';')).toBe(notes.join(';'));
    for (let after = 0; after * EVENT_ROW_WORDS < events.length + 400; after += noise.below(12)) {
      const [count, limit] = [1 + noise.below(50), 1 + noise.below(50)];
      expect(readEvents(file, after, count).join()).toBe(
        events.subarray(after * EVENT_ROW_WORDS, (after + count) * EVENT_ROW_WORDS).join(),
      );
      const within = notes.filter(
        (note) => sequenceOfNote(note, 0) > after && sequenceOfNote(note, 0) <= after + count,
      );
      expect(reader.between(after, after + count, limit).join()).toBe(
        within.slice(0, limit).join(),
      );
    }
    expect(rowsIn(path, 'SELECT sequence, timestamp, reference FROM note')).toEqual(
      notes.map((note, i) => [
        u64At(note, NoteWord.sequence),
        NOW + BigInt(i),
        note.length > NoteWord.content ? `<${i}>` : null,
      ]),
    );
  }
});

test.each([
  [500, 220],
  [50, 225],
  [1, 300],
])('a note of 100 bytes in batches of %i takes less than %i bytes', (size, bytesMax) => {
  const books = new MadeBooks(0);
  const { database } = open(books.file);
  const before = pagesOf(database).usedBytes;
  const [commits, batches] = [20, Math.ceil(300 / size)];
  for (let i = 0; i < commits; i += 1) {
    const notes = Array.from({ length: batches }, (_, k) =>
      batch(1e11 + (i * batches + k) * 1_001, size, () => 86),
    );
    books.writer.commit(books.maker.next({ notes: notes.flat() }));
  }
  expect((pagesOf(database).usedBytes - before) / (commits * batches * size)).toBeLessThan(
    bytesMax,
  );
});

test.each([10, 50, 95])(
  'when %i in 100 notes are archived, the rest can be erased without a trace',
  (share) => {
    const noise = new Noise(share);
    const books = new MadeBooks(0);
    const notes = batch(0, 2_000, () => noise.below(200));
    books.writer.commit(books.maker.next({ notes }));
    const stays = notes.map((_, i) => i >= 1_500 || noise.below(100) >= share);
    const database = new Sqlite(books.file);
    for (let from = 0; from < notes.length; from += 250) {
      const some = concat(notes.slice(from, from + 250));
      tablesOf(database).atomically(() =>
        deleteNotes(database, some, (_, at) => stays[some[at]!]!),
      );
    }
    for (const _ of tablesOf(database).check());
    database.close();
    expect(new NoteReader(open(books.file)).at(concat(notes.map(keyOf))).join(';')).toBe(
      notes.map((note, i) => (stays[i] ? note : null)).join(';'),
    );
    const marks = (): number => {
      expect(books.writer.emptyWal()).toBe(true);
      return readFileSync(books.file, 'latin1').match(/<\d+>/g)?.length ?? 0;
    };
    const kept = notes.filter((_, i) => stays[i]);
    expect(marks()).toBe(kept.length);
    books.writer.commit(books.maker.next({ notes: kept.map((note) => erasureOf(note)) }));
    expect(marks()).toBe(0);
  },
);

test("a write batch is refused if its events can't be derived from its notes", () => {
  const books = new MadeBooks(0);
  const fold = books.maker.next({ notes: batch(1, 2, () => 5) });
  const commit = (changes: Partial<typeof fold>) => () =>
    books.writer.commit({ ...fold, ...changes });
  expect(commit({ notes: new Uint32Array(0) })).toThrow('an event without its note');
  for (const word of [EventRowWord.rowKind, EventRowWord.body, 2 * EVENT_ROW_WORDS - 1]) {
    expect(commit({ events: fold.events.with(word, 9) })).toThrow('a note differs from its event');
  }
});
