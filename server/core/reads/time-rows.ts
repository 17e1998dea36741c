import type { ScanQuery } from '../books/books.ts';
import { rowTimestampOf, withPendingState } from './row.ts';
import { type ReadSource, TIMESTAMP_MAX } from './source.ts';

export interface TimeRange {
  /** Start of the inclusive range of booking times (ns) that ends at `to`. */
  readonly from: bigint;
  readonly to: bigint;
  readonly reversed: boolean;
}

/**
 * Iterates over a unit's stored transfers and internal records (rows) in booking order: first from
 * SQLite and then from memory, or the reverse. SQLite returns only the rows in the index that
 * `scan` selects, but memory returns all, so the caller must filter. An instance serves a single
 * request.
 */
export class TimeRows {
  readonly #source: ReadSource;
  readonly #scan: ScanQuery['source'];
  readonly #reversed: boolean;
  #from: bigint;
  #to: bigint;
  /**
   * Booking time of the oldest transfer that is not yet written to SQLite. Transfers from then on
   * are read only from memory, because SQLite may briefly hold them too.
   */
  readonly #oldestDirty: bigint;
  #phase: 'books' | 'memory' | 'end';

  constructor(source: ReadSource, scan: ScanQuery['source'], { from, to, reversed }: TimeRange) {
    this.#source = source;
    this.#scan = scan;
    this.#reversed = reversed;
    this.#from = from;
    this.#to = to;
    const [oldest] = source.machine.dirtyRows(0n, TIMESTAMP_MAX, false, 1);
    this.#oldestDirty = oldest === undefined ? TIMESTAMP_MAX + 1n : rowTimestampOf(oldest);
    this.#phase = reversed ? 'memory' : 'books';
  }

  /** Returns the next rows in order, at most `max`. Empty at the end. */
  next(max: number): Uint32Array[] {
    while (this.#phase !== 'end') {
      const rows = this.#phase === 'books' ? this.#fromBooks(max) : this.#fromMemory(max);
      const last = rows.at(-1);
      if (last !== undefined) {
        const position = rowTimestampOf(last);
        if (this.#reversed) this.#to = position - 1n;
        else this.#from = position + 1n;
        return rows;
      }
      const first = this.#reversed ? 'memory' : 'books';
      if (this.#phase !== first) this.#phase = 'end';
      else this.#phase = this.#reversed ? 'books' : 'memory';
    }
    return [];
  }

  #fromBooks(limit: number): Uint32Array[] {
    const to = this.#to < this.#oldestDirty ? this.#to : this.#oldestDirty - 1n;
    if (to < this.#from) return [];
    const { machine, books } = this.#source;
    const rows = books.scan({
      source: this.#scan,
      fromTimestamp: this.#from,
      toTimestamp: to,
      reversed: this.#reversed,
      limit,
    });
    return withPendingState(machine, rows);
  }

  #fromMemory(limit: number): Uint32Array[] {
    if (this.#to < this.#from) return [];
    const { machine } = this.#source;
    return machine.dirtyRows(this.#from, this.#to, this.#reversed, limit);
  }
}
