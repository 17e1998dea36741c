import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { AgingUnit } from '../testing/aging-unit.ts';
import { MadeBooks, rowsIn } from '../testing/made-books.ts';
import { insertSingleRow } from '../testing/old-books.ts';

function open(file: string): Sqlite.Database {
  const database = new Sqlite(file);
  onTestFinished(() => void database.close());
  return database;
}

test.each([null, 100])(
  'a replica made by snapshot has blocks and runs (parts of %s)',
  async (rows) => {
    const unit = new AgingUnit(1, []);
    unit.book(400);
    const { file } = await unit.whole.copy(null, rows);
    expect(rowsIn(file, 'SELECT DISTINCT length(row) > 152 FROM transfer_row')).toEqual([[1n]]);
  },
);

test('the views show rows that are alone in their blocks as they show single rows', () => {
  const [blocks, singles] = [new MadeBooks(6, 'all'), new MadeBooks(6, 'all')];
  const database = open(singles.file);
  for (let i = 0; i < 60; i += 1) {
    blocks.book(1);
    const batch = singles.maker.next({ transfers: 1 });
    insertSingleRow(database, batch.transfers);
    singles.writer.commit({ ...batch, transfers: new Uint32Array(0) });
  }
  expect(rowsIn(blocks.file, 'SELECT 1 FROM transfer_row WHERE length(row) = 208')).not.toEqual([]);
  for (const view of ['transfer', 'pending', 'expiry']) {
    const all = `SELECT * FROM ${view}`;
    expect(rowsIn(blocks.file, all)).toEqual(rowsIn(singles.file, all));
  }
});
