import type { UnitLog } from './unit-log.ts';

/** A compressed segment is read in blocks of this size, however little of one is wanted. */
const BLOCK_BYTES = 64 << 10;
/** Small entries cost far more than their bytes, and nobody is answered while a step lasts. */
const STEP_ENTRIES_MAX = 384;
const STEP_BLOCKS_MAX = 16;

/** These entries of a unit lay in the segment. The next to be copied is the last. */
interface Share {
  readonly unit: UnitLog;
  readonly indexes: number[];
}

/**
 * Goes through the live entries of one segment in short steps. The entries of all units are taken as
 * they lie in the file, so that no part of it is read once for each unit.
 */
export class Cleaning {
  readonly #segment: number;
  #shares: Share[];

  constructor(segment: number, units: readonly UnitLog[]) {
    this.#segment = segment;
    this.#shares = units.map((unit) => {
      // Entries that an earlier cleaning has copied lie between much newer ones.
      const offsetOf = (index: number) => unit.offsetIn(segment, index)!;
      return { unit, indexes: unit.indexesIn(segment).sort((a, b) => offsetOf(b) - offsetOf(a)) };
    });
  }

  goesOnIn(segment: number): boolean {
    return segment === this.#segment && this.#shares.length > 0;
  }

  /** Copies entries until they have `maxBytes`, or fewer. `copy` gives the bytes of one. */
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

  #next(): { readonly share: Share; readonly offset: number } | null {
    let first = null;
    for (const share of this.#shares) {
      const offset = this.#nextOffset(share);
      if (offset !== null && (first === null || offset < first.offset)) first = { share, offset };
    }
    if (first === null) this.#shares = [];
    return first;
  }

  /** Passes over entries that were compacted or replaced since the cleaning began. */
  #nextOffset({ unit, indexes }: Share): number | null {
    for (; indexes.length > 0; indexes.pop()) {
      const offset = unit.offsetIn(this.#segment, indexes.at(-1)!);
      if (offset !== null) return offset;
    }
    return null;
  }
}
