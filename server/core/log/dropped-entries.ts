import type { LogSegments } from './segments.ts';

/**
 * Entries that are dropped from a replica's Raft log stay on disk until their segment file is
 * removed. This tracks which segments may still contain them, so that erased data can be purged. An
 * entry is never in a later segment than the record that dropped it.
 */
export class DroppedEntries {
  /**
   * If this replica was deleted: the number of the log segment that records the deletion. No later
   * segment contains its old entries. 0 if it was never deleted.
   */
  emptiedIn = 0;
  readonly #segments: LogSegments;
  /**
   * Each item says that a record in `segment` dropped the entries up to `index`. Both fields
   * ascend.
   */
  #drops: { readonly segment: number; index: number }[] = [];

  constructor(segments: LogSegments) {
    this.#segments = segments;
  }

  add(index: number, segment: number = this.#segments.newest): void {
    const last = this.#drops.at(-1);
    if (last?.segment === segment) last.index = index;
    else this.#drops.push({ segment, index });
    while ((this.#drops[1]?.segment ?? segment) < this.#segments.oldest && this.#drops.length > 1) {
      this.#drops.shift();
    }
  }

  emptied(): void {
    this.#drops = [];
    this.emptiedIn = this.#segments.newest;
  }

  /**
   * Call it when startup has copied the possibly unsynced records of segment `from` into a new
   * segment. Dropped entries may be among the copies, so those tracked in `from` or later now count
   * as being in the new segment.
   */
  rewritten(from: number): void {
    const { newest } = this.#segments;
    this.#drops = this.#drops.map((drop) =>
      drop.segment < from ? drop : { ...drop, segment: newest },
    );
    if (this.emptiedIn >= from) this.emptiedIn = newest;
  }

  /**
   * Returns the last segment that may contain an entry up to `index`, or null if those entries have
   * not been dropped yet.
   */
  lastSegmentWith(index: number): number | null {
    return this.#drops.find((drop) => drop.index >= index)?.segment ?? null;
  }
}
