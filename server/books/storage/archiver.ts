import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { LogLine } from '../../core/log-line.ts';
import type { SqliteBooks } from './sqlite-books.ts';

const POLL_MS = 250;
/** Delay before failed archiving is retried, for example after a full disk. */
const RETRY_MS = 60_000;
/**
 * Maximum pause between two steps of deleting archived rows. A pause lasts as long as the step
 * took, which may include a long wait for another program's lock.
 */
const PAUSE_MS_MAX = 1_000;

export interface ArchiverOptions {
  /** Returns the SQLite databases of all units that the server currently holds. */
  readonly books: () => readonly SqliteBooks[];
  /**
   * Returns a unit's key for salting audit log hashes. Null if the server is not configured with
   * the secret from which the keys are derived; archiving then fails.
   */
  readonly saltKeyOf: ((unit: number) => Uint8Array) | null;
  readonly log: LogLine;
}

/**
 * Background job that deletes archived transfers and related rows from the units' SQLite files, one
 * unit at a time.
 */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #failures = new WeakMap<SqliteBooks, { readonly ms: number; readonly text: string }>();
  readonly #timer = setInterval(() => {
    this.#work ??= this.#poll().finally(() => {
      this.#work = null;
    });
  }, POLL_MS).unref();
  #work: Promise<void> | null = null;

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  /**
   * Stops polling, and resolves once the running job has ended. To cut that job short, close its
   * unit's database.
   */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#work;
  }

  /**
   * Returns the error of the last attempt to delete archived rows, or undefined if it didn't fail
   * or no rows are waiting.
   */
  problemOf(books: SqliteBooks): string | undefined {
    return books.isArchiving ? this.#failures.get(books)?.text : undefined;
  }

  async #poll(): Promise<void> {
    const isDue = (books: SqliteBooks): boolean =>
      books.isArchiving &&
      books.corruption === null &&
      performance.now() - (this.#failures.get(books)?.ms ?? -RETRY_MS) >= RETRY_MS;
    const books = this.#options.books().find(isDue);
    if (books === undefined) return;
    const { saltKeyOf, log } = this.#options;
    const { unit, generation } = books;
    try {
      if (saltKeyOf === null) throw new Error("set audit.secretFile to the cluster's secret");
      await archive(books, saltKeyOf(unit));
      this.#failures.delete(books);
      log('info', `unit ${unit}: the archived rows are deleted`, { unit });
    } catch (error) {
      // Not a failure: the books were closed or replaced meanwhile.
      if (books.generation !== generation) return;
      const text = `unit ${unit}: archived rows can't be deleted: ${(error as Error).message}`;
      this.#failures.set(books, { ms: performance.now(), text });
      log('error', text);
    }
  }
}

/**
 * Deletes one unit's archived rows step by step. If the summary that replaces them (base) is
 * missing, it first computes and stores that.
 */
export async function archive(books: SqliteBooks, saltKey: Uint8Array): Promise<void> {
  const { generation } = books;
  if (books.lacksBase) {
    const cursor = books.read({ kind: 'base', file: books.file, saltKey });
    const next = promisify(cursor.next.bind(cursor));
    try {
      await promisify(cursor.open.bind(cursor))();
      for (let chunk = await next(); chunk !== null; chunk = await next()) {
        await books.addToBase(generation, chunk);
      }
    } finally {
      cursor.close();
      await cursor.closed;
    }
  }
  // Pause as long as each step took, so that commits get at least half of the storage thread's
  // time.
  for (let isDone = false; !isDone;) {
    const startMs = performance.now();
    isDone = await books.prune(generation);
    const tookMs = books.holdsRuns ? PAUSE_MS_MAX : performance.now() - startMs;
    await sleep(Math.min(tookMs, PAUSE_MS_MAX));
  }
}
