import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { AccountBit, accountOf, Flag, spreadId, transferOf } from '../../../ledger/model/fields.ts';
import { ComparedUnit } from '../../../ledger/testing/compared-unit.ts';
import { booksFile, prepareFile } from '../file/connection.ts';
import { BooksReader } from '../read/reader.ts';
import { SnapshotReader } from '../snapshot/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { bless } from '../testing/bless.ts';
import { BooksWriter } from '../write/writer.ts';
import { verifyBooks } from './verify.ts';

test('books and their snapshot load the account blocks in force, and verify finds a wrong entry', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-verify-blocks-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = booksFile(folder, 1);
  prepareFile(file, 1, 'c');
  const writer = new BooksWriter(file, 1);
  const unit = new ComparedUnit(0);
  unit.onWriteBatch = (batch) => writer.commit(structuredClone(batch));
  const credit = spreadId(0);
  const accounts = [accountOf({ id: 1n }), accountOf({ id: credit, flags: AccountBit.spread })];
  unit.apply({ kind: 'accounts', events: accounts, balances: false });
  const block = { credit, amount: 0n, flags: Flag.pending | Flag.blockingDebit };
  const events = [
    transferOf({ ...block, id: 1n }),
    transferOf({ ...block, id: 2n }),
    transferOf({ ...block, id: 3n, flags: Flag.pending }),
    transferOf({ ...block, id: 4n, pendingId: 1n, flags: Flag.void | Flag.blockingDebit }),
  ];
  unit.apply({ kind: 'transfers', events, balances: false });
  unit.batch();
  writer.close();

  const standing = (path = file) => {
    const reader = new BooksReader(path);
    try {
      return reader.image().blocks.map((row) => row[0]);
    } finally {
      reader.close();
    }
  };
  const differsAfter = (sql: string) => {
    bless(new Sqlite(file).exec(sql)).close();
    return verifyBooks(file, () => {}).difference?.table;
  };
  expect(standing()).toEqual([2]);
  expect(differsAfter('SELECT 1')).toBeUndefined();

  const copy = join(folder, 'copy.sqlite');
  const from = new SnapshotReader(file, null, null);
  const to = await SnapshotWriter.begin({
    kind: 'build',
    file: copy,
    unit: 1,
    clusterId: 'c',
    own: null,
  });
  for (const chunk of from.chunks()) to.add(chunk);
  to.finish(from.offer.state);
  expect(standing(copy)).toEqual([2]);
  expect(verifyBooks(copy, () => {}).difference).toBeNull();

  const hold = 'SELECT max(timestamp) FROM pending_row';
  expect(differsAfter(`INSERT INTO blocking_row ${hold}`)).toBe('blocking_row');
  expect(standing).toThrow('which is not a block');
  expect(differsAfter('DELETE FROM blocking_row')).toBe('blocking_row');
});
