import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { type AuditedBooks, describeAudit } from '../../core/books/audit.conformance.ts';
import { describeBooks } from '../../core/books/books.conformance.ts';
import { describeNotes } from '../../core/books/notes.conformance.ts';
import { describeSnapshots } from '../../core/books/snapshot.conformance.ts';
import { booksFile } from '../file/connection.ts';
import { AuditReader } from '../read/audit-reader.ts';
import type { SqliteBooks } from './sqlite-books.ts';
import { StorageThread } from './storage-thread.ts';

const threads: StorageThread[] = [];

/**
 * Threads are used again, for starting one takes longer than most tests. A thread opens a unit
 * once, so two servers of a test need two threads.
 */
const free: StorageThread[] = [];
afterAll(() => Promise.all(threads.map((thread) => thread.close())));

describeBooks('SQLite books', booksOnDisk);
describeSnapshots('SQLite books', booksOnDisk);
describeNotes('SQLite books', booksOnDisk);
describeAudit('SQLite books', booksOnDisk);

function freeThread(): StorageThread {
  const known = free.pop();
  if (known !== undefined) return known;
  const thread = new StorageThread();
  threads.push(thread);
  return thread;
}

function booksOnDisk(): AuditedBooks {
  const storage = freeThread();
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-books-'));
  const opened: SqliteBooks[] = [];
  const readers: AuditReader[] = [];
  const closeAll = async (): Promise<void> => {
    for (const books of opened) books.close();
    await Promise.all(opened.map((books) => books.closed));
  };
  return {
    open(unit) {
      const books = storage.open(unit, folder, 'test-cluster');
      opened.push(books);
      return books;
    },
    audit(unit) {
      const reader = new AuditReader(booksFile(folder, unit));
      readers.push(reader);
      return reader;
    },
    restart: closeAll,
    async dispose() {
      for (const reader of readers) reader.close();
      await closeAll();
      free.push(storage);
      rmSync(folder, { recursive: true });
    },
  };
}
