import { compare, type LsmIndex, type RunKey } from './entries.ts';
import type { SortedRun } from './list.ts';
import type { Segment } from './segment.ts';
import type { RunStore } from './store.ts';

/**
 * The cached segments (groups of fence pointers and Bloom filters) of one LSM run, in key order.
 * `tops` has the first word of each segment's last key, to speed up the binary search.
 */
interface CachedRun {
  run: SortedRun;
  readonly segments: Segment[];
  readonly tops: number[];
}

/**
 * Size-limited cache of the LSM runs' immutable segments (fence pointers and Bloom filters), so
 * that a lookup rules out most runs without SQLite. Segments of the largest runs are evicted first,
 * because those of small runs save the most reads per byte.
 */
export class SegmentCache {
  readonly #store: RunStore;
  readonly #runs = new Map<number, CachedRun>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(store: RunStore, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#store = store;
  }

  /**
   * Returns the segment (group of fence pointers) that leads to the LSM run's first entry at or
   * after `key`, from the cache if possible. `key` must not be beyond the run's last key.
   */
  segment(index: LsmIndex, run: SortedRun, key: Uint32Array): Segment {
    const cached = this.#runs.get(run.number) ?? this.#add(run);
    const at = reaching(index, cached, key);
    if (cached.segments[at]?.covers(key)) return cached.segments[at];
    const segment = this.#store.segment(index, run, key);
    if (this.#bytes >= this.#bytesMax && !this.#dropLargerThan(run)) return segment;
    cached.segments.splice(at, 0, segment);
    cached.tops.splice(at, 0, segment.words[segment.lastAt]!);
    this.#bytes += segment.words.byteLength;
    return segment;
  }

  /** Evicts the segments of all runs except `runs`. */
  keepOnly(runs: readonly SortedRun[]): void {
    const current = new Map(runs.map((run) => [run.number, run]));
    for (const [number, cached] of this.#runs) {
      const run = current.get(number);
      if (run !== undefined) cached.run = run;
      else {
        for (const { words } of cached.segments) this.#bytes -= words.byteLength;
        this.#runs.delete(number);
      }
    }
  }

  #add(run: SortedRun): CachedRun {
    const cached = { run, segments: [], tops: [] };
    this.#runs.set(run.number, cached);
    return cached;
  }

  #dropLargerThan(run: SortedRun): boolean {
    let largest: CachedRun | null = null;
    for (const cached of this.#runs.values()) {
      const than = largest?.run.count ?? 2 * run.count;
      if (cached.segments.length > 0 && cached.run.count > than) largest = cached;
    }
    if (largest === null) return false;
    largest.tops.pop();
    this.#bytes -= largest.segments.pop()!.words.byteLength;
    return true;
  }
}

function reaching({ keyWords }: LsmIndex, { segments, tops }: CachedRun, key: RunKey): number {
  const top = key[0]!;
  let from = 0;
  for (let end = tops.length; from < end;) {
    const middle = (from + end) >>> 1;
    const order =
      tops[middle]! - top ||
      compare(segments[middle]!.words, segments[middle]!.lastAt, key, 0, keyWords);
    if (order < 0) from = middle + 1;
    else end = middle;
  }
  return from;
}
