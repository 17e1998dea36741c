import type { Segments } from './segments.ts';

/**
 * Entries that a unit has dropped stay in their segments until these are removed. This tells which
 * segments may have them: none after the one with the record that dropped them.
 */
export class Drops {
  /** All entries were dropped in this segment, because the replica was deleted; 0 if never. */
  emptiedIn = 0;
  readonly #segments: Segments;
  /** The entries up to `index` were dropped in `segment`. Both ascend. */
  #drops: { readonly segment: number; index: number }[] = [];

  constructor(segments: Segments) {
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

  /** The records of the segment `from` were in part written again, into the newest one. */
  rewritten(from: number): void {
    const { newest } = this.#segments;
    this.#drops = this.#drops.map((drop) =>
      drop.segment < from ? drop : { ...drop, segment: newest },
    );
    if (this.emptiedIn >= from) this.emptiedIn = newest;
  }

  /** No later segment has an entry up to `index`. The result is null until those are dropped. */
  lastSegmentWith(index: number): number | null {
    return this.#drops.find((drop) => drop.index >= index)?.segment ?? null;
  }
}
