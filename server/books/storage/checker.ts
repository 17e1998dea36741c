import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { LogLine } from '../../core/log-line.ts';
import { MAY_PAUSE } from '../snapshot/messages.ts';
import type { SqliteBooks } from './sqlite-books.ts';

/**
 * Maximum interval between polls for a unit whose corruption check is due. It also delays the first
 * check, because a server that has just started or received a snapshot has more urgent work.
 */
const POLL_MS_MAX = 60_000;
/** Number of poll intervals before a check that failed without finding corruption is retried. */
const RETRY_POLLS = 10;
/**
 * Minimum duty cycle of a corruption check. It is raised if the checks would otherwise not finish
 * within their period.
 */
const DUTY_MIN = 0.05;
/** Estimated speed of the corruption check on a slow core, in bytes of the SQLite file. */
const BYTES_PER_MS = 25_000;
const PAUSE_MS_MAX = 5_000;

export interface BooksCheckerOptions {
  /** Returns the SQLite databases of all units that the server currently holds. */
  readonly books: () => readonly SqliteBooks[];
  /**
   * Time within which every unit's file is checked once. A file is due after half of it, and checks
   * are paced to fit into the other half.
   */
  readonly periodMs: number;
  readonly log: LogLine;
}

/**
 * Background scrubber: periodically reads each unit's SQLite file, one at a time, to find
 * corruption.
 */
export class BooksChecker {
  readonly #options: BooksCheckerOptions;
  readonly #pollMs: number;
  readonly #failedMs = new WeakMap<SqliteBooks, number>();
  readonly #closing = new AbortController();
  readonly #timer: NodeJS.Timeout;
  #work: Promise<void> | null = null;

  constructor(options: BooksCheckerOptions) {
    this.#options = options;
    this.#pollMs = Math.min(POLL_MS_MAX, options.periodMs / 4);
    this.#timer = setInterval(() => {
      // Open connections keep working on a deleted file, and would never report it.
      for (const books of options.books())
        if (!existsSync(books.file)) books.recordCorruption(`${books.file} is missing`);
      this.#work ??= this.#poll().finally(() => {
        this.#work = null;
      });
    }, this.#pollMs).unref();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.#closing.abort();
    await this.#work;
  }

  async #poll(): Promise<void> {
    const { books: all, log } = this.#options;
    for (;;) {
      const due = all().filter((books) => this.#isDue(books));
      const [books] = due.sort((a, b) => a.checkedMs - b.checkedMs);
      if (books === undefined) return;
      const { unit, generation } = books;
      try {
        await this.#check(books);
      } catch (error) {
        const isOver = books.generation !== generation || this.#closing.signal.aborted;
        if (isOver || books.corruption !== null) continue;
        this.#failedMs.set(books, performance.now());
        log('warn', `unit ${unit}: the books were not checked: ${(error as Error).message}`);
      }
    }
  }

  #isDue(books: SqliteBooks): boolean {
    const { periodMs } = this.#options;
    const failedMs = this.#failedMs.get(books) ?? Number.NEGATIVE_INFINITY;
    if (performance.now() - failedMs < RETRY_POLLS * this.#pollMs) return false;
    if (this.#closing.signal.aborted || books.isClosed) return false;
    // The clock may have been set back.
    return books.corruption === null && Math.abs(Date.now() - books.checkedMs) >= periodMs / 2;
  }

  async #check(books: SqliteBooks): Promise<void> {
    const { books: all, periodMs } = this.#options;
    const { generation } = books;
    const workMs = all().reduce((sum, { bytes }) => sum + bytes, 0) / BYTES_PER_MS;
    const duty = Math.min(1, Math.max(DUTY_MIN, workMs / (periodMs / 2)));
    const check = books.check();
    const next = promisify(check.next.bind(check));
    try {
      for (;;) {
        const startMs = performance.now();
        const step = await next();
        if (step === null || books.generation !== generation) break;
        const pauseMs =
          step.table === MAY_PAUSE ? (performance.now() - startMs) * (1 / duty - 1) : 0;
        await sleep(Math.min(pauseMs, PAUSE_MS_MAX), undefined, { signal: this.#closing.signal });
      }
      if (books.generation === generation) books.recordPassed();
    } finally {
      check.close();
      await check.closed;
    }
  }
}
