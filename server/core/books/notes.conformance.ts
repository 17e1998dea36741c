import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { EventRowWord } from '../../../ledger/layout.ts';
import { ErasureReason, NoteWord } from '../../../ledger/note.ts';
import { concat, u64At } from '../words.ts';
import { WriteBatchMaker } from './books.fixture.ts';
import type { Books } from './books.ts';
import { erasureOf, headOf, keyOf, madeNote } from './notes.fixture.ts';
import { NOTE_KEY_WORDS, type ReferenceQuery } from './notes.ts';
import { copyBooks } from './snapshot.conformance.ts';
import { type BooksUnderTest, commit } from './under-test.conformance.ts';

const UNIT = 8;
const ALL = Number.MAX_SAFE_INTEGER;

/** This is the contract of Books about notes. */
export function describeNotes(name: string, make: () => BooksUnderTest): void {
  describe(`${name} keep notes`, () => {
    let hosts: BooksUnderTest[];
    let books: Books;
    let maker: WriteBatchMaker;
    beforeEach(() => {
      hosts = [make()];
      books = hosts[0]!.open(UNIT);
      maker = new WriteBatchMaker(UNIT);
    });
    afterEach(() => Promise.all(hosts.map((host) => host.dispose())));
    const put = (notes: Uint32Array[]) => commit(books, maker.next({ notes }));
    const found = (notes: Uint32Array[]) => books.notesAt(concat(notes.map(keyOf)));

    test('by id and timestamp, and by sequence, also after a restart', async () => {
      const notes = [madeNote(1, 9n, 'a', '租金'), madeNote(2, 9n, ''), madeNote(1, 5n, 'b')];
      expect([found(notes), search(books, 'a')]).toEqual([[null, null, null], []]);
      await put(notes);
      await hosts[0]!.restart();
      books = hosts[0]!.open(UNIT);
      expect(found([...notes, madeNote(2, 5n, '')])).toEqual([...notes, null]);
      expect(books.notesBetween(0, ALL, 2)).toEqual(concat(notes.slice(0, 2)));
      expect(books.notesBetween(1, 2, 9)).toEqual(notes[1]);
    });

    test('an erasure leaves the header, and affects only earlier notes with its key', async () => {
      const [old, other, again] = [1, 2, 1].map((id) => madeNote(id, 9n, 'a', `text ${id}`));
      const restored = headOf(madeNote(3, 9n, 'a'));
      await put([old!, other!, erasureOf(old!, ErasureReason.notBooked), again!, restored]);
      expect(books.notesBetween(0, ALL, 9)).toEqual(
        concat([headOf(old!), other!, again!, restored]),
      );
      expect([found([old!]), books.erasedIndex]).toEqual([[again], 0]);
      await put([erasureOf(again!), erasureOf(madeNote(7, 7n, ''))]);
      await put([]);
      expect([found([old!]), search(books, 'a')]).toEqual([[headOf(again!)], [[2, 9n]]]);
      expect(books.erasedIndex).toBe(2);
      const erasures = (after: number, limit: number) =>
        books.erasuresAfter(after, limit).map((row) => row[EventRowWord.sequence]);
      expect([erasures(0, 9), erasures(0, 1), erasures(6, 9)]).toEqual([[6, 7], [6], [7]]);
      await hosts[0]!.restart();
      books = hosts[0]!.open(UNIT);
      expect(books.erasedIndex).toBe(2);
      const scrubbed = await new Promise((resolve) => books.scrub((...told) => resolve(told)));
      expect(scrubbed).toEqual([null, true]);
      await put([erasureOf(madeNote(0, 0n, ''), ErasureReason.elsewhere)]);
      expect(books.erasedIndex).toBe(4);
    });

    test('a reference is found page by page in either direction, whatever the order of times', async () => {
      const long = '参'.repeat(50);
      const referenceOf = (i: number) => (i % 97 === 0 ? long : i % 5 === 0 ? '' : `R${i % 7}`);
      // Each thousandth transfer is imported, and two of those share a timestamp.
      const timeOf = (i: number) =>
        BigInt(i % 1_000 === 1 ? 99_000 - (i - (i % 2_000)) * 3 : i + 50_000);
      const notes = Array.from({ length: 17_000 }, (_, i) =>
        madeNote(i, timeOf(i), referenceOf(i)),
      );
      const isErased = (i: number) => i % 501 === 0;
      await put(notes.slice(0, 9_000));
      await put([
        ...notes.slice(9_000),
        ...notes.filter((_, i) => isErased(i)).map((note) => erasureOf(note)),
      ]);
      const range = { fromTimestamp: 51_002n, toTimestamp: 98_000n, limit: 300 };
      for (const reference of ['R1', long, 'R']) {
        const expected = notes
          .map((_, i): [number, bigint] => [i, timeOf(i)])
          .filter(([i]) => referenceOf(i) === reference && !isErased(i))
          .filter(([, time]) => time >= range.fromTimestamp && time <= range.toTimestamp)
          .sort((a, b) => Number(a[1] - b[1]));
        for (const reversed of [false, true]) {
          const keys = search(books, reference, { ...range, reversed });
          const times = keys.map(([, time]) => time);
          expect(reversed ? times.reverse() : times).toEqual(expected.map(([, time]) => time));
          expect(new Set(keys.map(([id]) => id))).toEqual(new Set(expected.map(([id]) => id)));
        }
      }
    });

    test('a note without texts has no reference, even if the next id reads like one', async () => {
      await put([madeNote(1, 1n, ''), madeNote(0x61_01_0a, 2n, 'b')]);
      expect(search(books, 'a')).toEqual([]);
    });

    test('a snapshot brings the new notes, and the erasures that its receiver has missed', async () => {
      hosts.push(make());
      const target = hosts[1]!.open(UNIT);
      const notes = Array.from({ length: 400 }, (_, i) =>
        madeNote(i, BigInt(i + 1), `R${i}`, 'x'.repeat(900)),
      );
      const first = maker.next({ notes: notes.slice(0, 20) });
      for (const each of [books, target]) await commit(each, first);
      await put([...notes.slice(20), erasureOf(notes[3]!), erasureOf(notes[30]!)]);
      await copyBooks(books, target, 'own', 350);
      const expected = notes.map((note, i) => (i === 3 || i === 30 ? headOf(note) : note));
      expect(target.notesBetween(0, ALL, ALL).join()).toBe(concat(expected).join());
      expect(['R3', 'R4'].map((reference) => search(target, reference))).toEqual([[], [[4, 5n]]]);
      expect(target.erasedIndex).toBe(2);
    });

    test('committed notes are unchanged when their buffer is reused', async () => {
      const notes = Array.from({ length: 3_600 }, (_, i) =>
        madeNote(i, BigInt(i), `R${i}`, 'Rent for May'),
      );
      const inRoom = (rows: Uint32Array): Uint32Array => {
        const room = books.allocateRows(rows.length);
        room.set(rows);
        return room;
      };
      for (let from = 0; from < notes.length; from += 1_200) {
        const batch = maker.next({ notes: notes.slice(from, from + 1_200) });
        await commit(books, { ...batch, events: inRoom(batch.events), notes: inRoom(batch.notes) });
      }
      expect(books.notesBetween(0, ALL, ALL).join()).toBe(notes.join());
    });

    test('a write batch is refused if a note has no event', async () => {
      const batch = maker.next({ notes: [madeNote(1, 1n, 'a')] });
      await expect(commit(books, { ...batch, events: new Uint32Array(0) })).rejects.toThrow(
        'event',
      );
    });
  });
}

/** Gives id and timestamp of all pages. */
function search(
  books: Books,
  text: string,
  more: Partial<ReferenceQuery> = {},
): [number, bigint][] {
  const all = { fromTimestamp: 0n, toTimestamp: 2n ** 64n - 1n, reversed: false, limit: 1 };
  let query = { ...all, reference: Buffer.from(text), ...more };
  const found: [number, bigint][] = [];
  for (;;) {
    const { keys, next } = books.notesWithReference(query);
    expect(keys.length / NOTE_KEY_WORDS).toBeLessThanOrEqual(query.limit + 2);
    for (let at = 0; at < keys.length; at += NOTE_KEY_WORDS) {
      found.push([keys[at + NoteWord.id]!, u64At(keys, at + NoteWord.timestamp)]);
    }
    if (next === null) return found;
    query = { ...query, [query.reversed ? 'toTimestamp' : 'fromTimestamp']: next };
  }
}
