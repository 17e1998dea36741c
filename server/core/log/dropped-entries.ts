import type { LogSegments } from './segments.ts';

/**
 * Tracks which log segments may still physically contain a unit's dropped entries, so that erased
 * data can be purged. Dropped entries stay on disk until their segment is removed, but are in no
 * segment after the one whose record dropped them.
 */
export class DroppedEntries {
  /**
   * The log segment that records the deletion of this replica with all its entries, so the last
   * that may contain any of them. 0 if it was never deleted.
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
   * Updates the tracked segment numbers after startup has rewritten the possibly unsynced records
   * of segment `from` into the newest segment.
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
