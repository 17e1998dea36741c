import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { Books } from './books.ts';

/** One server's means to keep books, and to start again over the same ones. */
export interface BooksUnderTest {
  open(unit: number): Books;
  /** Closes all books and makes them ready to be opened by the next server. */
  restart(): Promise<void>;
  dispose(): Promise<void>;
}

/** Commits a copy of the write batch; rejects if the books refuse it. */
export function commit(books: Books, batch: WriteBatch): Promise<void> {
  return new Promise((resolve, reject) => {
    books.commit(structuredClone(batch), (error) => (error === null ? resolve() : reject(error)));
  });
}
