import type { Entry } from '../../../consensus/types.ts';

/** The part of a unit that the cache tells what it no longer holds. */
export interface CachedUnit {
  /** The cache calls this in the order of `add`, also for entries that were truncated meanwhile. */
  forget(entry: Entry): void;
}

/** Each entry takes about this much memory beside its payload. */
const ENTRY_OVERHEAD_BYTES = 512;

/**
 * The cache holds recent entries of all units, and drops the oldest first once they take more than
 * the limit. An entry that is not on disk yet is never dropped, because nothing else holds it.
 */
export class EntryCache {
  readonly #limitBytes: number;
  #queue: { readonly unit: CachedUnit; readonly entry: Entry }[] = [];
  /** The queue's oldest entry is at this index. */
  #head = 0;
  /**
   * Entries dropped, and entries known to be on disk, are both counted since the start.
   */
  #dropped = 0;
  #durable = 0;
  #bytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** This counts all entries ever added, dropped ones too. */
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

  /** The caller says here that the first `count` entries ever added are on disk. */
  markDurable(count: number): void {
    this.#durable = count;
    this.#trim();
  }

  #trim(): void {
    while (this.#bytes > this.#limitBytes && this.#dropped < this.#durable) {
      const { unit, entry } = this.#queue[this.#head]!;
      this.#head += 1;
      this.#dropped += 1;
      this.#bytes -= entry.payload.length + ENTRY_OVERHEAD_BYTES;
      unit.forget(entry);
    }
    // The queue is cut only when half of it is dropped entries: cutting after each one would copy
    // too much.
    if (this.#head > 1024 && this.#head * 2 > this.#queue.length) {
      this.#queue = this.#queue.slice(this.#head);
      this.#head = 0;
    }
  }
}
