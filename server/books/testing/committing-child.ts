import { writeSync } from 'node:fs';
import type { WriteBatch } from '../../../ledger/write-batch.ts';
import { WriteBatchMaker } from '../../core/books/books.fixture.ts';
import { RunWriter } from '../runs/writer.ts';
import { StorageThread } from '../storage/storage-thread.ts';
import { BooksWriter } from '../write/writer.ts';

// Child process of crash.test.ts: commits write batches and reports the log index of each, until it
// is killed. At the index `last` it closes the books, and must exit by itself.

export const UNIT = 6;
export const CLUSTER = 'crash-test';
const TRANSFERS = 2_000;

/** Returns the next write batch. It is deterministic, so every process gets the same batches. */
export function nextWriteBatch(
  maker: WriteBatchMaker,
  index: number,
): ReturnType<WriteBatchMaker['next']> {
  return maker.next({ accounts: index === 1 ? 200 : 10, transfers: TRANSFERS, failedIds: 20 });
}

/** Kills the process when a slice of each merge is written, but not committed. */
function dieInCommit(file: string, batch: WriteBatch): void {
  const writer = new BooksWriter(file, UNIT);
  // Such a small cache makes SQLite write pages before the commit.
  writer.shareCache(2 ** 14);
  RunWriter.prototype.save = () => void process.kill(process.pid, 'SIGKILL');
  writer.commit(batch);
}

if (process.argv[1] === import.meta.filename) {
  const [folder, last, dieIn] = process.argv.slice(2) as [string, string, string];
  const thread = new StorageThread();
  const books = thread.open(UNIT, folder, CLUSTER);
  const maker = new WriteBatchMaker(UNIT, { randomIds: true });
  for (let index = 1; index <= books.index(); index++) nextWriteBatch(maker, index);
  const step = (): void => {
    const index = books.index();
    if (index >= Number(last)) {
      void thread.close();
      return;
    }
    if (index + 1 === Number(dieIn)) dieInCommit(books.file, nextWriteBatch(maker, index + 1));
    books.commit(nextWriteBatch(maker, index + 1), (error) => {
      if (error !== null) throw error;
      writeSync(1, `${index + 1}\n`);
      step();
    });
  };
  step();
}
