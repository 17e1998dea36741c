import Sqlite from 'better-sqlite3';
import { expect, it, onTestFinished } from 'vitest';
import { pagesOf } from './pages.ts';

it('counts the pages of deleted rows as free, and no longer as used', () => {
  const database = new Sqlite(':memory:');
  onTestFinished(() => void database.close());
  database.exec('CREATE TABLE t (b BLOB); INSERT INTO t VALUES (zeroblob(1000000))');
  const before = pagesOf(database);
  database.exec('DELETE FROM t');
  const { usedBytes, freeBytes } = pagesOf(database);
  expect([before.freeBytes, usedBytes + freeBytes]).toEqual([0, before.usedBytes]);
  expect(freeBytes).toBeGreaterThan(990_000);
});
