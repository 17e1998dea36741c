import { copyFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { booksFile } from '../file/connection.ts';
import { AgingUnit, SALT_KEY } from '../testing/aging-unit.ts';
import { newFile } from '../testing/made-books.ts';
import { verifyBooks } from '../verify/verify.ts';
import { Archiver, archive } from './archiver.ts';
import { StorageThread } from './storage-thread.ts';

/** Gives a function that opens books which have a horizon, and no base yet. */
function withHorizon() {
  const unit = new AgingUnit(1, []);
  unit.book(50);
  unit.adopt(unit.seal());
  unit.whole.writer.emptyWal();
  const folder = dirname(newFile());
  copyFileSync(unit.whole.file, booksFile(folder, 1));
  const storage = new StorageThread();
  onTestFinished(() => storage.close());
  return () => storage.open(1, folder, 'c');
}

test('work ends when the books are closed, and goes on when they are open again', async () => {
  const open = withHorizon();
  const first = open();
  const work = expect(archive(first, SALT_KEY)).rejects.toThrow('replaced or closed');
  first.close();
  await Promise.all([work, first.closed]);
  const second = open();
  expect(second).toMatchObject({ isArchiving: true, archivedIndex: 0 });
  await archive(second, SALT_KEY);
  // The seal is in the entry before that of the horizon.
  const done = { isArchiving: false, archivedIndex: second.index() - 1 };
  expect(second).toMatchObject(done);
  expect(verifyBooks(second.file, () => {})).toMatchObject({ rows: 0, difference: null });
  second.close();
  await second.closed;
  expect(open()).toMatchObject(done);
});

test('a server without the audit secret says why it deletes nothing', async () => {
  const books = withHorizon()();
  const logged = Promise.withResolvers<string>();
  const log = (_: string, text: string) => logged.resolve(text);
  const archiver = new Archiver({ books: () => [books], saltKeyOf: null, log });
  onTestFinished(() => archiver.close());
  expect(await logged.promise).toContain("can't be deleted: set audit.secretFile");
});
