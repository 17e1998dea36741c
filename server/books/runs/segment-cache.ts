import { compare, type Index, type Key } from './entries.ts';
import type { Run } from './list.ts';
import type { Segment } from './segment.ts';
import type { RunStore } from './store.ts';

/** The segments ascend. `tops` has the first word of each one's last key, for a quick search. */
interface Kept {
  run: Run;
  readonly segments: Segment[];
  readonly tops: number[];
}

/**
 * Keeps the segments that were read, up to a size, so that most runs are ruled out without SQLite. Segments never
 * change. Those of small runs save the most reads for their size, so large runs give way to them.
 */
export class SegmentCache {
  readonly #store: RunStore;
  readonly #runs = new Map<number, Kept>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(store: RunStore, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#store = store;
  }

  /** The key must not be beyond the run's last one. */
  segment(index: Index, run: Run, key: Uint32Array): Segment {
    const kept = this.#runs.get(run.number) ?? this.#add(run);
    const at = reaching(index, kept, key);
    if (kept.segments[at]?.answersFor(key)) return kept.segments[at];
    const segment = this.#store.segment(index, run, key);
    if (this.#bytes >= this.#bytesMax && !this.#dropLargerThan(run)) return segment;
    kept.segments.splice(at, 0, segment);
    kept.tops.splice(at, 0, segment.words[segment.lastAt]!);
    this.#bytes += segment.words.byteLength;
    return segment;
  }

  /** Forgets all other runs. */
  keepOnly(runs: readonly Run[]): void {
    const current = new Map(runs.map((run) => [run.number, run]));
    for (const [number, kept] of this.#runs) {
      const run = current.get(number);
      if (run !== undefined) kept.run = run;
      else {
        for (const { words } of kept.segments) this.#bytes -= words.byteLength;
        this.#runs.delete(number);
      }
    }
  }

  #add(run: Run): Kept {
    const kept = { run, segments: [], tops: [] };
    this.#runs.set(run.number, kept);
    return kept;
  }

  #dropLargerThan(run: Run): boolean {
    let largest: Kept | null = null;
    for (const kept of this.#runs.values()) {
      const than = largest?.run.count ?? 2 * run.count;
      if (kept.segments.length > 0 && kept.run.count > than) largest = kept;
    }
    if (largest === null) return false;
    largest.tops.pop();
    this.#bytes -= largest.segments.pop()!.words.byteLength;
    return true;
  }
}

function reaching({ keyWords }: Index, { segments, tops }: Kept, key: Key): number {
  const top = key[0]!;
  let from = 0;
  for (let end = tops.length; from < end; ) {
    const middle = (from + end) >>> 1;
    const order =
      tops[middle]! - top ||
      compare(segments[middle]!.words, segments[middle]!.lastAt, key, 0, keyWords);
    if (order < 0) from = middle + 1;
    else end = middle;
  }
  return from;
}
