import Sqlite from 'better-sqlite3';
import { expect, test } from 'vitest';
import { OPEN_ROW_WORDS, OpenRowWord } from '../../../ledger/layout.ts';
import { Random } from '../../../ledger/testing/random.ts';
import { concat } from '../../../ledger/words.ts';
import { CLOSED_ROW_WORDS } from '../../../ledger/write-batch.ts';
import { openRow } from '../../core/books/books.fixture.ts';
import { unpackDeltas } from '../file/delta-block.ts';
import { createSchema } from '../file/schema.ts';
import { BulkCrossings } from './bulk-crossings.ts';

const countUp = (unit: number, first: bigint, length: number) =>
  Array.from({ length }, (_, i) =>
    openRow(unit, first + BigInt(i)).fill(i % 3, OpenRowWord.requested, OpenRowWord.requested + 1),
  );
const closed = (rows: Uint32Array[]) => concat(rows.map((row) => row.slice(0, CLOSED_ROW_WORDS)));

test('the table has the crossings that are open, in whatever runs they close', () => {
  const database = new Sqlite(':memory:');
  createSchema(database, 1, 'c');
  const select = database.prepare('SELECT row FROM opened ORDER BY far_unit, sequence').pluck();
  const stored = () =>
    concat(select.all().map((row) => unpackDeltas(row as Buffer, OPEN_ROW_WORDS)!));
  const open = [
    ...countUp(2, 1n, 600),
    ...countUp(3, 601n, 2),
    ...countUp(3, 2n ** 32n - 2n, 4),
    ...countUp(3, 2n ** 33n + 2n, 1),
  ];
  const crossings = new BulkCrossings(database);
  crossings.opened.insert(concat(open));
  expect(select.all()).toHaveLength(7);
  const random = new Random(1);
  while (open.length > 0) {
    expect(Buffer.from(stored().buffer).equals(Buffer.from(concat(open).buffer))).toBe(true);
    const gone = open.splice(random.below(open.length), 1 + random.below(random.pick([3, 300])));
    crossings.dropClosed(closed(gone));
    expect(() => crossings.dropClosed(closed(gone.slice(-1)))).toThrow('no such crossing');
  }
  expect(select.all()).toEqual([]);
  database.close();
});
