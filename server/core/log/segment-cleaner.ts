import type { UnitLog } from './unit-log.ts';

/** Block size in which a compressed segment is read, however few bytes are wanted. */
const BLOCK_BYTES = 64 << 10;
/**
 * Maximum number of entries that one cleaning step copies. Small entries cost far more than their
 * bytes, and a step blocks all requests.
 */
const STEP_ENTRIES_MAX = 384;
const STEP_BLOCKS_MAX = 16;

/**
 * One unit's live entries in the segment being cleaned, by descending offset, so that `pop` returns
 * the next to copy.
 */
interface LiveEntries {
  readonly unit: UnitLog;
  readonly indexes: number[];
}

/**
 * Segment cleaning, as in a log-structured store: iterates over one segment's live entries in short
 * steps, so that they can be copied to the end of the log. It takes all units' entries in file
 * order, so that no block is read once per unit.
 */
export class SegmentCleaner {
  readonly #segment: number;
  #live: LiveEntries[];

  constructor(segment: number, units: readonly UnitLog[]) {
    this.#segment = segment;
    this.#live = units.map((unit) => {
      // Sort by offset, because entries that an earlier cleaning has copied are stored among much
      // newer ones.
      const offsetOf = (index: number) => unit.offsetIn(segment, index)!;
      return { unit, indexes: unit.indexesIn(segment).sort((a, b) => offsetOf(b) - offsetOf(a)) };
    });
  }

  isCleaning(segment: number): boolean {
    return segment === this.#segment && this.#live.length > 0;
  }

  /**
   * Copies the next entries, up to about `maxBytes`. The callback `copy` copies one entry and
   * returns its size.
   */
  step(maxBytes: number, copy: (unit: UnitLog, index: number) => number): void {
    const blocks = new Set<number>();
    for (let entries = 0, bytes = 0; entries < STEP_ENTRIES_MAX && bytes < maxBytes; entries += 1) {
      const next = this.#next();
      if (next === null) return;
      blocks.add(Math.floor(next.offset / BLOCK_BYTES));
      if (blocks.size > STEP_BLOCKS_MAX) return;
      bytes += copy(next.share.unit, next.share.indexes.pop()!);
    }
  }

  #next(): { readonly share: LiveEntries; readonly offset: number } | null {
    let first = null;
    for (const live of this.#live) {
      const offset = this.#nextOffset(live);
      if (offset !== null && (first === null || offset < first.offset))
        first = { share: live, offset };
    }
    if (first === null) this.#live = [];
    return first;
  }

  /**
   * Returns the offset of the unit's next entry to copy, or null. It skips entries that were
   * compacted or truncated since the cleaning began.
   */
  #nextOffset({ unit, indexes }: LiveEntries): number | null {
    for (; indexes.length > 0; indexes.pop()) {
      const offset = unit.offsetIn(this.#segment, indexes.at(-1)!);
      if (offset !== null) return offset;
    }
    return null;
  }
}
