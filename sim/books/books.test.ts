import { beforeEach, describe, expect, test } from 'vitest';
import { type AuditedBooks, describeAudit } from '../../server/core/books/audit.conformance.ts';
import { describeBooks } from '../../server/core/books/books.conformance.ts';
import { emptyWriteBatch, WriteBatchMaker } from '../../server/core/books/books.fixture.ts';
import { describeNotes } from '../../server/core/books/notes.conformance.ts';
import { describeSnapshots } from '../../server/core/books/snapshot.conformance.ts';
import { SimulatedBooks } from './books.ts';

const make = (): AuditedBooks => {
  const all = new Map<number, SimulatedBooks>();
  return {
    open(unit) {
      const known = all.get(unit);
      known?.reopen();
      const books = known ?? new SimulatedBooks(unit, (_bytes, complete) => setImmediate(complete));
      all.set(unit, books);
      return books;
    },
    audit: (unit) => ({ read: (after, limit) => all.get(unit)!.tables.readAudit(after, limit) }),
    async restart() {
      for (const books of all.values()) books.close();
    },
    async dispose() {},
  };
};

describeBooks('simulated books', make);
describeSnapshots('simulated books', make);
describeNotes('simulated books', make);
describeAudit('simulated books', make);

describe('a crash', () => {
  const UNIT = 4;
  const waiting: (() => void)[] = [];
  let books: SimulatedBooks;
  let calls: unknown[];
  beforeEach(() => {
    waiting.length = 0;
    calls = [];
    books = new SimulatedBooks(UNIT, (bytes, complete) => {
      calls.push(bytes);
      waiting.push(complete);
    });
    books.commit(emptyWriteBatch(UNIT, 0, 3), (error) => calls.push(error));
    waiting.shift()!();
    books.commit(emptyWriteBatch(UNIT, 3, 5), () => calls.push('told'));
  });

  test.each([
    ['lost', 3],
    ['kept', 5],
  ] as const)('leaves a commit in flight %s, and never calls its callback', (inFlight, index) => {
    expect(books.index()).toBe(3);
    books.crash(inFlight);
    waiting.shift()!();
    expect(books.index()).toBe(index);
    expect(calls).toEqual([0, null, 0]);
  });

  describe('of books that lose unsynced commits', () => {
    let maker: WriteBatchMaker;
    const commit = () => {
      books.commit(maker.next({ accounts: 2, transfers: 3, failedIds: 1 }), () => {});
      waiting.shift()!();
      const { index, digest, transferCount } = books.load();
      return { index, digest, transferCount };
    };
    const sync = () => {
      books.sync((error, index) => calls.push(error?.message ?? index));
      waiting.shift()!();
      return calls.at(-1);
    };
    beforeEach(() => {
      books = new SimulatedBooks(UNIT, (_bytes, run) => waiting.push(run), { losesUnsynced: true });
      waiting.length = 0;
      maker = new WriteBatchMaker(UNIT, { mix: 'plain' });
    });

    test('rolls back what was not synced', () => {
      const first = commit();
      expect(sync()).toBe(first.index);
      expect(commit().index).toBeGreaterThan(first.index);
      books.crash('lost');
      expect(books.load()).toMatchObject(first);
    });

    test('rolls back what a failed sync covered, although a later one succeeds', () => {
      const first = commit();
      sync();
      const second = commit();
      books.failSyncs(1);
      expect([sync(), sync()]).toEqual(['unit 4: EIO: simulated', second.index]);
      books.crash('lost');
      expect(books.load()).toMatchObject(first);
    });

    test('leaves what a dead process had committed, which the next one makes durable', () => {
      const first = commit();
      books.kill();
      expect(books.load()).toMatchObject(first);
      commit();
      books.crash('lost');
      expect(books.load()).toMatchObject(first);
    });
  });

  test('opens the books to the next server, whose commits the old thread cannot complete', () => {
    books.crash();
    const late = waiting.shift()!;
    books.commit(emptyWriteBatch(UNIT, 3, 4), (error) => calls.push(error));
    late();
    expect(books.index()).toBe(3);
    waiting.shift()!();
    expect(books.index()).toBe(4);
    expect(books.load().index).toBe(4);
  });

  test('after a stop the books open again, but not while a commit is under way', () => {
    books.close();
    expect(() => books.commit(emptyWriteBatch(UNIT, 5, 6), () => {})).toThrow('closed');
    expect(() => books.reopen()).toThrow('under way');
    waiting.shift()!();
    books.reopen();
    expect(books.index()).toBe(5);
    expect(calls.at(-1)).toBe('told');
  });
});

test('a commit is timed by its size in bytes', () => {
  const metered: number[] = [];
  const books = new SimulatedBooks(1, (bytes) => metered.push(bytes));
  const maker = new WriteBatchMaker(1, { mix: 'plain' });
  books.commit(maker.next({ accounts: 3, transfers: 3, failedIds: 1 }), () => {});
  expect(metered).toEqual([3 * 144 + 3 * 160 + 32 + 4 * 160]);
});
