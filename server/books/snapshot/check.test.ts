import Sqlite from 'better-sqlite3';
import { expect, test } from 'vitest';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import { isCorruption } from '../file/corruption.ts';
import { packBlock } from '../runs/block.ts';
import { IDS } from '../runs/entries.ts';
import { readList, spansOf } from '../runs/list.ts';
import { RunStore } from '../runs/store.ts';
import { bless } from '../testing/bless.ts';
import { MadeBooks } from '../testing/made-books.ts';
import { verifyBooks } from '../verify/verify.ts';
import { checkBooks } from './check.ts';

function madeBooks() {
  const books = new MadeBooks(40, 'all');
  for (const transfers of [1_500, 30, 700]) books.book(transfers);
  return books;
}

/** Gives what the check calls corrupt, or null. */
function corruptionOf(file: string, onPause = () => {}) {
  try {
    for (const mayPause of checkBooks(file, 500)) if (mayPause) onPause();
    return null;
  } catch (error) {
    if (!isCorruption(error as Error)) throw error;
    return (error as Error).message;
  }
}

test('intact books pass during writes and compaction, and no pause blocks their checkpoints', () => {
  const books = madeBooks();
  let pauses = 0;
  const onPause = () => {
    pauses += 1;
    books.book(40, 1);
    expect(books.writer.emptyWal()).toBe(true);
  };
  expect(corruptionOf(books.file, onPause)).toBe(null);
  expect(pauses).toBeGreaterThan(16);
});

test.for([
  ['transfer_row', 'row'],
  ['run_block', 'entries'],
  ['run_segment', 'fences'],
  ['account_row', 'row'],
  ['account_block', 'block'],
  ['requested_row', 'amount'],
  ['event', 'row'],
])('a changed or lost row of %s is found', ([table, column]) => {
  const books = madeBooks();
  const first = `rowid = (SELECT rowid FROM ${table} ORDER BY 1 LIMIT 1)`;
  const changed = `unhex('a5' || substr(hex(${column}), 3))`;
  for (const sql of [`UPDATE ${table} SET ${column} = ${changed}`, `DELETE FROM ${table}`]) {
    const file = books.damagedBy('');
    new Sqlite(file).exec(`${sql} WHERE ${first}`).close();
    expect(corruptionOf(file), sql).not.toBe(null);
  }
});

test('an index that fits its checksums but not the rows is found, and verify-books names the row', () => {
  const file = madeBooks().damagedBy('');
  const database = new Sqlite(file);
  const store = new RunStore(database);
  const span = spansOf(readList(database).runs[IDS.name]!)[0]!;
  const part = store.blockRefs(IDS, span).next().value!;
  const entries = store.entries(IDS, [part], span.last).slice();
  entries[4 * IDS.entryWords - 1]! += 1;
  const { blockId } = part.fence;
  database
    .prepare('UPDATE run_block SET entries = ? WHERE place = ?')
    .run(packBlock(IDS, entries, blockId), blockId);
  bless(database).close();
  expect(corruptionOf(file)).toMatch(/table transfer_id: its entries are not those of the rows/);
  expect(verifyBooks(file, () => {}).difference).toMatchObject({
    table: 'transfer_id',
    found: 'no entry',
  });
});

test('a changed view is found, and an added one does no harm', () => {
  const books = new MadeBooks(4);
  expect(corruptionOf(books.damagedBy('CREATE VIEW mine AS SELECT 1'))).toBe(null);
  expect(corruptionOf(books.damagedBy('DROP VIEW note; CREATE VIEW note AS SELECT 1'))).toMatch(
    'has changed',
  );
});

test('a lock or a lack of memory is no corruption', () => {
  for (const code of ['SQLITE_BUSY', 'SQLITE_NOMEM', 'SQLITE_CANTOPEN', 'copy_failed']) {
    expect(isCorruption(Object.assign(new Error('failed'), { code }))).toBe(false);
  }
  const cause = new RangeError('Array buffer allocation failed');
  expect(isCorruption(new BooksCorruption('file', 'event', cause.message, cause))).toBe(false);
});
