import {
  type BooksBuild,
  type BooksChunk,
  type BooksOffer,
  type BooksReading,
  type BooksState,
  CopyTable,
  isPartNext,
} from '../../server/core/books/copy.ts';
import { CopyTotals } from '../../server/core/books/copy-totals.ts';
import { baseChunks } from './archive.ts';
import type { ScheduleCommit } from './books.ts';
import { BooksTables } from './tables.ts';

/** A reading is one state of simulated books, or a part of its rows, all taken at once. */
export class SimulatedReading implements BooksReading {
  readonly #tables: BooksTables;
  readonly #have: BooksState | null;
  readonly #partRows: number | null;
  readonly #schedule: ScheduleCommit;
  #chunks: BooksChunk[] = [];
  #closed = false;

  constructor(
    tables: BooksTables,
    have: BooksState | null,
    partRows: number | null,
    schedule: ScheduleCommit,
  ) {
    this.#tables = tables;
    this.#have = have;
    this.#partRows = partRows;
    this.#schedule = schedule;
  }

  open(done: (error: Error | null, offer: BooksOffer | null) => void): void {
    this.#later(0, () => {
      const state = this.#tables.state();
      const isPart = isPartNext(this.#have, state, this.#partRows);
      const rowsMax = isPart ? this.#partRows! : Number.POSITIVE_INFINITY;
      const chunks = chunksFor(this.#tables, this.#have, rowsMax);
      this.#chunks = isPart ? chunks.filter(neverChanges) : chunks;
      done(null, { state, isPart });
    });
  }

  next(done: (error: Error | null, chunk: BooksChunk | null) => void): void {
    const chunk = this.#chunks.shift() ?? null;
    this.#later(chunk?.rows.byteLength ?? 0, () => done(null, chunk));
  }

  close(): void {
    this.#closed = true;
  }

  #later(bytes: number, run: () => void): void {
    if (this.#closed) throw new Error('this reading is closed');
    this.#schedule(bytes, () => {
      if (!this.#closed) run();
    });
  }
}

/** Gives what books need that are at `have`. `rowsMax` is that of `copyOut`. */
export function chunksFor(
  tables: BooksTables,
  have: BooksState | null,
  rowsMax: number,
): BooksChunk[] {
  const { lastRowTimestamp = 0n, eventCount = 0, baseEpoch = 0 } = have ?? {};
  const { base, row } = tables.archive;
  const after = lastRowTimestamp > row ? lastRowTimestamp : row;
  return [
    ...((base?.horizon.epoch ?? 0) > baseEpoch ? baseChunks(tables) : []),
    ...tables.copyOut(after, Math.max(eventCount, base?.eventCount ?? 0), rowsMax),
  ];
}

/** Rows that never change are durable, with the state that they are of. */
export interface KeptRows {
  readonly chunks: readonly BooksChunk[];
  readonly state: BooksState;
}

export interface SimulatedBuildOptions {
  readonly unit: number;
  /** A build goes on from what an earlier one has kept, or else from tables, or from nothing. */
  readonly from: KeptRows | BooksTables | null;
  readonly schedule: ScheduleCommit;
  /** Null means that nothing is to stay. */
  keep(rows: KeptRows | null): void;
  install(tables: BooksTables, done: (error: Error | null) => void): void;
}

/** Tables of a build are nobody's until they are installed. */
export class SimulatedBuild implements BooksBuild {
  readonly #options: SimulatedBuildOptions;
  readonly #tables: BooksTables;
  #kept: KeptRows;
  /** These rows never change, and came since the last were kept. */
  #added: BooksChunk[] = [];
  #totals: CopyTotals;
  #closed = false;

  constructor(options: SimulatedBuildOptions) {
    this.#options = options;
    this.#tables = new BooksTables(options.unit);
    this.#kept = { chunks: [], state: this.#tables.state() };
    this.#totals = new CopyTotals(this.#kept.state);
  }

  open(done: (error: Error | null, has: BooksState | null) => void): void {
    this.#later(0, () => {
      const { from } = this.#options;
      if (from instanceof BooksTables) {
        const chunks = from.dump().filter(neverChanges);
        this.#kept = { chunks, state: from.state() };
      } else if (from !== null) this.#kept = from;
      for (const chunk of this.#kept.chunks) this.#tables.copyIn(chunk);
      this.#totals = new CopyTotals(this.#kept.state);
      this.#options.keep(this.#kept);
      done(null, this.#kept.state);
    });
  }

  add(chunk: BooksChunk, done: (error: Error | null) => void): void {
    this.#later(chunk.rows.byteLength, () =>
      done(
        errorOf(() => {
          this.#totals.add(chunk);
          // Books that have all rows up to the base have the kept ones too.
          if (chunk.table >= CopyTable.keptTransfers && !this.#totals.base!.isStart) return;
          this.#tables.copyIn(chunk);
          if (neverChanges(chunk)) this.#added.push(chunk);
        }),
      ),
    );
  }

  keep(state: BooksState, done: (error: Error | null, has: BooksState | null) => void): void {
    this.#later(0, () => {
      this.#keep(state);
      done(null, this.#kept.state);
    });
  }

  finish(state: BooksState, done: (error: Error | null) => void): void {
    this.#later(0, () =>
      done(
        errorOf(() => {
          this.#totals.finish(state);
          this.#tables.copied(state);
          this.#keep(state);
        }),
      ),
    );
  }

  install(done: (error: Error | null) => void): void {
    this.#options.install(this.#tables, done);
  }

  pause(): void {
    this.#closed = true;
  }

  abandon(): void {
    this.#closed = true;
    this.#options.keep(null);
  }

  #keep(of: BooksState): void {
    const chunks = [...this.#kept.chunks, ...this.#added];
    const baseEpoch = this.#tables.archive.base?.horizon.epoch;
    this.#kept = { chunks, state: { ...of, ...this.#totals.rows, baseEpoch } };
    this.#added = [];
    this.#options.keep(this.#kept);
  }

  #later(bytes: number, run: () => void): void {
    if (this.#closed) throw new Error('this copy is abandoned');
    this.#options.schedule(bytes, () => {
      if (!this.#closed) run();
    });
  }
}

function neverChanges({ table }: BooksChunk): boolean {
  return (
    table === CopyTable.transfers ||
    table === CopyTable.requested ||
    table === CopyTable.history ||
    table === CopyTable.events ||
    table >= CopyTable.notes
  );
}

function errorOf(run: () => void): Error | null {
  try {
    run();
    return null;
  } catch (error) {
    return error as Error;
  }
}
