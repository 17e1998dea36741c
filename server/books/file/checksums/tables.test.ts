import { readFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Random } from '../../../../ledger/testing/random.ts';
import { BooksReader } from '../../read/reader.ts';
import { MadeBooks } from '../../testing/made-books.ts';
import { withEmptyBooks } from '../schema-objects.ts';
import { hashValues, hashWords } from './hash.ts';
import { LAYOUTS, type TableLayout } from './layouts.ts';
import { tableOf, tablesOf } from './tables.ts';

test('every table, index and column of the books is in a tree', () => {
  withEmptyBooks((database) => {
    const layouts: Record<string, TableLayout> = LAYOUTS;
    const sql = `SELECT name, type, tbl_name FROM sqlite_schema WHERE type IN ('table', 'index')`;
    const uncovered = (database.prepare(sql).raw().all() as [string, string, string][]).flatMap(
      ([name, type, table]) => {
        const columns = database
          .prepare(`SELECT name FROM pragma_${type}_info(?)`)
          .pluck()
          .all(name) as string[];
        // SQLite reads a table by the index of its key, so the two share a tree.
        if (
          name.startsWith('sqlite_') &&
          columns.join() === Object.keys(layouts[table]?.key ?? {}).join()
        )
          return [];
        if (layouts[name] === undefined) return [name];
        const { key, values = '' } = layouts[name];
        const left = columns.filter(
          (column) => !(column in key) && !values.split(', ').includes(column),
        );
        return name === 'meta' ? [] : left.map((column) => `${name}.${column}`);
      },
    );
    expect(uncovered.sort()).toEqual([
      'account_row.id', // Only the index below reads it.
      'checksum_node', // These are the trees.
      'note_row.timestamp', // The tree of note_time has it.
      'sqlite_autoindex_account_row_1', // `findHandle` proves hits and misses by the tree of the rows.
    ]);
  });
});

test('a table reads as a sorted map, through splits, merges and rollbacks', async () => {
  const keyOf = (n: number) => [Buffer.alloc(16, n >> 8), BigInt(n & 0xff) - 9n];
  const property = fc.property(fc.nat(), (seed) =>
    withEmptyBooks((database) => {
      const [random, table] = [new Random(seed), tableOf(database, 'kept_row')];
      let model = new Set<number>();
      for (let step = 0; step < 30; step += 1) {
        const [from, count, stride] = [
          random.below(4_000),
          random.below(2_000),
          random.pick([1, 1, 3, 7_919]),
        ];
        const next = new Set(model);
        database.exec('BEGIN');
        tablesOf(database).atomically(() => {
          const isDeleting = random.oneIn(3);
          for (let i = 0; i < count; i += 1) {
            const n = (from + i * stride) % 4_000;
            if (!isDeleting) table.put(...keyOf(n));
            if (!isDeleting) next.add(n);
            else if (table.delete(keyOf(n)) !== Number(next.delete(n))) throw new Error(`row ${n}`);
          }
          if (random.oneIn(15)) for (const one of [table, next]) one.clear();
        });
        const isKept = !random.oneIn(5);
        database.exec(isKept ? 'COMMIT' : 'ROLLBACK');
        if (isKept) model = next;
        const [after, end, reversed] = [random.below(4_000), random.below(4_000), random.oneIn(2)];
        const sign = reversed ? -1 : 1;
        const wanted = [...model]
          .filter((n) => sign * (n - after) > 0 && sign * (n - end) <= 0)
          .sort((a, b) => sign * (a - b));
        expect(table.rows({ after: keyOf(after), end: keyOf(end), reversed, limit: 50 })).toEqual(
          wanted.slice(0, 50).map(keyOf),
        );
        expect([...table.each()].length).toBe(model.size);
      }
    }),
  );
  await fc.assert(property, { numRuns: 3 });
});

test('the trees stop growing when most old rows are deleted', () => {
  withEmptyBooks((database) => {
    const table = tableOf(database, 'blocking_row');
    const nodes = [0, 1, 2, 3].map((year) => {
      tablesOf(database).atomically(() => {
        for (let i = 0; i < 8_000; i += 1) table.insert(8_000 * year + i);
        for (let i = 0; i < 8_000; i += 100)
          table.delete([8_000 * year + i], [8_000 * year + i + 98]);
      });
      return database.prepare('SELECT count(*) FROM checksum_node').pluck().get() as number;
    });
    expect(nodes[3]! - nodes[0]!).toBeLessThan(10);
  });
});

test('a commit that the disk has lost is detected by a reader that knows its index', () => {
  const books = new MadeBooks(4);
  const reader = new BooksReader(books.file);
  reader.committed(reader.index() + 1);
  expect(() => reader.lookUp(Uint32Array.of(1, 0, 0, 0))).toThrow('is lost');
  reader.close();
});

test('an overwritten row leaves no checksum in the file', () => {
  const { file, writer } = new MadeBooks(4);
  writer.close();
  const hasChecksum = (value: Buffer) =>
    readFileSync(file).includes(Buffer.from(Uint32Array.of(hashValues([value], 0)).buffer));
  const put = (value: Buffer) => {
    const database = new Sqlite(file);
    database.pragma('secure_delete = FAST');
    tablesOf(database).atomically(() => {
      for (let i = 0; i < 2_000; i += 1)
        tableOf(database, 'note_reference').put((i * 7) % 2_000, value);
    });
    database.close();
  };
  put(Buffer.from('a secret'));
  expect(hasChecksum(Buffer.from('a secret'))).toBe(true);
  put(Buffer.alloc(8));
  expect(hasChecksum(Buffer.from('a secret'))).toBe(false);
});

test('the hash is xxHash32, as the Python package xxhash computes it', () => {
  const words = Uint32Array.from({ length: 11 }, (_, i) => i * 0x9e37_79b1);
  expect([0, 3, 11].map((count) => hashWords(words, 0, count, 7))).toEqual([
    3618484216, 1353002747, 70024856,
  ]);
});
