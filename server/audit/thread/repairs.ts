import type { SqliteBooks } from '../../books/storage/sqlite-books.ts';
import type { Server } from '../../core/server/server.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type { AuditThread } from './audit-thread.ts';

/**
 * Routes reports of corruption for repair: those about a unit's database to that unit, and those
 * about an audit log's file to the audit thread. Also stops the audit thread from reading a corrupt
 * database.
 */
export class Repairs {
  /** Number of corrupt audit files found since the server started. */
  corruptions = 0;
  readonly #core: Pick<Server, 'units' | 'unit'>;
  readonly #thread: Pick<AuditThread, 'ask'>;
  readonly #hasOtherReplica: (unit: number) => boolean;
  readonly #notified = new WeakMap<object, string>();

  constructor(
    core: Pick<Server, 'units' | 'unit'>,
    thread: Pick<AuditThread, 'ask'>,
    hasOtherReplica: (unit: number) => boolean,
  ) {
    this.#core = core;
    this.#thread = thread;
    this.#hasOtherReplica = hasOtherReplica;
  }

  /**
   * Whether the unit's database may be read for auditing. A corrupt one may only if there is no
   * other replica, and then as far as its checksums hold.
   */
  isUsable(unit: number): boolean {
    const books = this.#booksOf(unit);
    return books !== undefined && (books.corruption === null || !this.#hasOtherReplica(unit));
  }

  generationOf(unit: number): number {
    return this.#booksOf(unit)?.generation ?? 0;
  }

  /**
   * Notifies the audit thread of units whose databases (books) were found corrupt or were replaced.
   */
  notifyBooks(): void {
    for (const { unit, books } of this.#core.units) {
      const [generation, isUsable] = [this.generationOf(unit), this.isUsable(unit)];
      const state = `${generation} ${isUsable}`;
      if (this.#notified.get(books) === state) continue;
      this.#notified.set(books, state);
      // A thread that has ended has reported that itself.
      this.#thread.ask('booksChanged', { unit, generation, isUsable }).catch(() => {});
    }
  }

  /**
   * Handles corruption that the audit thread has found. Its own files are only counted, because it
   * repairs them. A unit's database is marked as corrupt, unless `generation` shows that its file
   * has since been replaced.
   */
  foundByThread({ log, what, message }: CorruptionReport, generation: number): void {
    if (what !== 'books') this.corruptions += 1;
    else if (generation === this.generationOf(log)) this.#booksOf(log)?.recordCorruption(message);
  }

  foundByExport(finding: CorruptionReport, generation: number): void {
    if (finding.what === 'books') this.foundByThread(finding, generation);
    else this.#thread.ask('found', finding).catch(() => {});
  }

  #booksOf(unit: number): SqliteBooks | undefined {
    return this.#core.unit(unit)?.books as SqliteBooks | undefined;
  }
}
