import { writeSync } from 'node:fs';
import { StorageThread } from '../storage/storage-thread.ts';
import { copyBooks } from './copy-books.ts';

// Child process of crash.test.ts: transfers a snapshot from one folder to another in small parts,
// and reports each durable part, until it is killed.

export const UNIT = 6;
export const CLUSTER = 'crash-test';
export const PART_ROWS = 1_000;

if (process.argv[1] === import.meta.filename) {
  const [from, to] = process.argv.slice(2) as [string, string];
  const threads = [new StorageThread(), new StorageThread()] as const;
  const [source, target] = [
    threads[0].open(UNIT, from, CLUSTER),
    threads[1].open(UNIT, to, CLUSTER),
  ];
  await copyBooks(source, target, PART_ROWS, (step) => writeSync(1, `${step}\n`));
  await Promise.all(threads.map((thread) => thread.close()));
}
