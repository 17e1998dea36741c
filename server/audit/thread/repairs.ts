import type { SqliteBooks } from '../../books/storage/sqlite-books.ts';
import type { Server } from '../../core/server/server.ts';
import type { Finding } from '../log/damage.ts';
import type { AuditThread } from './audit-thread.ts';

/** Passes findings of corrupt files to whoever repairs them, and keeps the audit off corrupt books. */
export class Repairs {
  /** Counts the corrupt audit files found since the start. */
  corruptions = 0;
  readonly #core: Pick<Server, 'units' | 'unit'>;
  readonly #thread: Pick<AuditThread, 'ask'>;
  readonly #hasOtherReplica: (unit: number) => boolean;
  readonly #told = new WeakMap<object, string>();

  constructor(
    core: Pick<Server, 'units' | 'unit'>,
    thread: Pick<AuditThread, 'ask'>,
    hasOtherReplica: (unit: number) => boolean,
  ) {
    this.#core = core;
    this.#thread = thread;
    this.#hasOtherReplica = hasOtherReplica;
  }

  /** The only replica of a unit is read even if it is corrupt, as far as its checksums hold. */
  isUsable(unit: number): boolean {
    const books = this.#booksOf(unit);
    return books !== undefined && (books.corruption === null || !this.#hasOtherReplica(unit));
  }

  generationOf(unit: number): number {
    return this.#booksOf(unit)?.generation ?? 0;
  }

  /** Tells the thread of books that were found corrupt or were replaced. */
  tellBooks(): void {
    for (const { unit, books } of this.#core.units) {
      const [generation, isUsable] = [this.generationOf(unit), this.isUsable(unit)];
      const state = `${generation} ${isUsable}`;
      if (this.#told.get(books) === state) continue;
      this.#told.set(books, state);
      // A thread that has ended has told so.
      this.#thread.ask('booksChanged', { unit, generation, isUsable }).catch(() => {});
    }
  }

  /** The reading began at this generation of the books. The thread repairs its own files. */
  foundByThread({ log, what, message }: Finding, generation: number): void {
    if (what !== 'books') this.corruptions += 1;
    else if (generation === this.generationOf(log)) this.#booksOf(log)?.noteCorruption(message);
  }

  foundByExport(finding: Finding, generation: number): void {
    if (finding.what === 'books') this.foundByThread(finding, generation);
    else this.#thread.ask('found', finding).catch(() => {});
  }

  #booksOf(unit: number): SqliteBooks | undefined {
    return this.#core.unit(unit)?.books as SqliteBooks | undefined;
  }
}
