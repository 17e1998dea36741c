import type { Entry } from '../../../consensus/types.ts';

/** A unit's log, as the receiver of the entry cache's evictions. */
export interface CachedUnit {
  /**
   * Called when the cache evicts an entry: in the order of `add`, and also for entries that were
   * truncated meanwhile.
   */
  forget(entry: Entry): void;
}

/** Approximate memory of a cached entry, beyond its payload. */
const ENTRY_OVERHEAD_BYTES = 512;

/**
 * A size-limited FIFO cache of all units' recent log entries. An entry that is not yet on disk is
 * never evicted, because nothing else holds it.
 */
export class EntryCache {
  readonly #limitBytes: number;
  #queue: ({ readonly unit: CachedUnit; readonly entry: Entry } | undefined)[] = [];
  /** Index of the oldest cached entry in `#queue`. Earlier slots are undefined. */
  #head = 0;
  /** Number of entries evicted since startup. */
  #dropped = 0;
  /** Number of entries added since startup that are known to be on disk. */
  #durable = 0;
  #bytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** Number of entries ever added, including evicted ones. */
  get added(): number {
    return this.#dropped + this.#queue.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  add(unit: CachedUnit, entry: Entry): void {
    this.#queue.push({ unit, entry });
    this.#bytes += entry.payload.length + ENTRY_OVERHEAD_BYTES;
    this.#trim();
  }

  /** Records that the first `count` entries ever added are on disk, so that they may be evicted. */
  markDurable(count: number): void {
    this.#durable = count;
    this.#trim();
  }

  #trim(): void {
    while (this.#bytes > this.#limitBytes && this.#dropped < this.#durable) {
      const { unit, entry } = this.#queue[this.#head]!;
      // Otherwise the queue would keep evicted entries alive, and hold up to twice the limit.
      this.#queue[this.#head] = undefined;
      this.#head += 1;
      this.#dropped += 1;
      this.#bytes -= entry.payload.length + ENTRY_OVERHEAD_BYTES;
      unit.forget(entry);
    }
    // Shrink the array only when half of it is evicted entries, to amortize the copying.
    if (this.#head > 1024 && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }
}
