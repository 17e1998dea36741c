import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { SqliteBooks } from '../../server/node/books/storage/sqlite-books.ts';
import { StorageThread } from '../../server/node/books/storage/storage-thread.ts';
import { timed } from '../runner/timings.ts';

export const UNIT = 1;

/** Gives `work` new books on a storage thread, in a folder that is removed afterwards. */
export async function withScratchBooks(
  parent: string,
  work: (books: SqliteBooks, folder: string) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(parent, 'evenkeel-measure-'));
  const thread = new StorageThread();
  try {
    await work(thread.open(UNIT, folder, 'measure'), folder);
  } finally {
    await thread.close();
    rmSync(folder, { recursive: true });
  }
}

/** Returns the time from posting a fold until it is committed, in ms. */
export async function timedCommit(
  books: SqliteBooks,
  fold: Parameters<SqliteBooks['commit']>[0],
): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const { ms } = await timed(() => {
    books.commit(fold, (error) => (error === null ? resolve() : reject(error)));
    return promise;
  });
  return ms;
}
