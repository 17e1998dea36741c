import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { LogLine } from '../../core/log-line.ts';
import type { SqliteBooks } from './sqlite-books.ts';

const LOOK_MS = 250;
/** Work that has failed, for example on a full disk, is tried again after this time. */
const RETRY_MS = 60_000;
/** A step may have waited long for another program's lock. */
const PAUSE_MS_MAX = 1_000;

export interface ArchiverOptions {
  /** Gives the books of the units that the server holds now. */
  readonly books: () => readonly SqliteBooks[];
  /** Null means that the server has no audit secret, without which it can't compute a base. */
  readonly saltKeyOf: ((unit: number) => Uint8Array) | null;
  readonly log: LogLine;
}

/** Deletes the archived rows of a server's units, one unit after the other. */
export class Archiver {
  readonly #options: ArchiverOptions;
  readonly #failures = new WeakMap<SqliteBooks, { readonly ms: number; readonly text: string }>();
  readonly #timer = setInterval(() => {
    this.#work ??= this.#look().finally(() => {
      this.#work = null;
    });
  }, LOOK_MS).unref();
  #work: Promise<void> | null = null;

  constructor(options: ArchiverOptions) {
    this.#options = options;
  }

  /** Resolves once the work under way has ended, which it does when its books are closed. */
  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#work;
  }

  /** Says why the last try to delete has failed, if it has and rows still wait. */
  problemOf(books: SqliteBooks): string | undefined {
    return books.isArchiving ? this.#failures.get(books)?.text : undefined;
  }

  async #look(): Promise<void> {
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
      // Books that were closed or replaced meanwhile have not failed.
      if (books.generation !== generation) return;
      const text = `unit ${unit}: archived rows can't be deleted: ${(error as Error).message}`;
      this.#failures.set(books, { ms: performance.now(), text });
      log('error', text);
    }
  }
}

/** Makes the base of the books' horizon, unless they have it, and deletes what lies behind it. */
export async function archive(books: SqliteBooks, saltKey: Uint8Array): Promise<void> {
  const { generation } = books;
  if (books.lacksBase) {
    const reading = books.read({ kind: 'base', file: books.file, saltKey });
    const next = promisify(reading.next.bind(reading));
    try {
      await promisify(reading.open.bind(reading))();
      for (let chunk = await next(); chunk !== null; chunk = await next()) {
        await books.addToBase(generation, chunk);
      }
    } finally {
      reading.close();
      await reading.closed;
    }
  }
  // The commits of all units get at least half of the storage thread's time.
  for (let isDone = false; !isDone; ) {
    const startMs = performance.now();
    isDone = await books.prune(generation);
    const tookMs = books.holdsRuns ? PAUSE_MS_MAX : performance.now() - startMs;
    await sleep(Math.min(tookMs, PAUSE_MS_MAX));
  }
}
