import type { Entry } from '../../../consensus/types.ts';

/** The suffix of a unit's log that is cached in memory. */
export class RecentEntries {
  #entries: (Entry | undefined)[] = [];
  /** Index in `#entries` of the oldest cached entry. Earlier slots are undefined. */
  #head = 0;

  get count(): number {
    return this.#entries.length - this.#head;
  }

  /** Returns a cached entry by position, where 0 is the oldest. */
  at(position: number): Entry {
    return this.#entries[this.#head + position]!;
  }

  push(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Evicts the entry if it is the oldest. Otherwise it was already truncated or compacted. */
  forget(entry: Entry): void {
    if (this.#entries[this.#head] === entry) this.dropOldest(1);
  }

  dropOldest(count: number): void {
    if (count <= 0) return;
    this.#entries.fill(undefined, this.#head, this.#head + count);
    this.#head += count;
    if (this.#head <= 64 || this.#head * 2 <= this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#head);
    this.#head = 0;
  }

  /** Drops the newest `count` entries, or all if there are fewer. */
  dropNewest(count: number): void {
    this.#entries.length = Math.max(this.#entries.length - count, this.#head);
  }
}
