import type { Database } from 'better-sqlite3';
import { scaledCacheSize } from '../../system/memory-budget.ts';
import { tableOf, tablesOf } from '../file/checksums/tables.ts';
import { BLOCK_ENTRIES, type RunBlock } from './block.ts';
import {
  compare,
  IDS,
  INDEXES,
  keyAfter,
  type LsmIndex,
  type RunKey,
  timestampOf,
} from './entries.ts';
import { type RunSpan, readList, spansOf } from './list.ts';
import { bloomHash, type FencePointer } from './segment.ts';
import { SegmentCache } from './segment-cache.ts';
import { RunStore } from './store.ts';

/**
 * Sizes of a reader's caches of segments (fence pointers and Bloom filters), which take 1.4 bytes an
 * index entry. A search for a random id tests every run, and is ten times slower if their segments
 * must be read. So the index of ids has a cache of its own, for 190 million entries.
 */
const SEGMENT_CACHE_BYTES = { ids: 256 << 20, others: 16 << 20 };
const NO_SPANS: readonly RunSpan[] = [];
/** Exclusive upper bound of all timestamps. */
const TIME_END = 2n ** 63n;

/**
 * A search in an LSM index for the entries of one value, with keys (value and timestamp) from `low`
 * through `high`.
 */
export interface RunSearch {
  readonly low: Uint32Array;
  readonly high: Uint32Array;
  /** Number of matching entries to skip before the first result. Defaults to 0. */
  readonly skip?: number;
  readonly limit: number;
  readonly reversed: boolean;
}

/**
 * Builds an index key from a value (most significant word first) and a timestamp of at most 2^63.
 */
export function runKey(value: RunKey, timestamp: bigint): Uint32Array {
  const key = new Uint32Array(value.length + 2);
  for (let word = 0; word < value.length; word++) key[word] = value[word]!;
  key[value.length] = Number(timestamp >> 32n);
  key[value.length + 1] = Number(timestamp & 0xffff_ffffn);
  return key;
}

/**
 * Finds entries in the LSM indexes. Call its methods inside a callback of `reading`, which holds
 * one SQLite transaction, because compaction deletes blocks between transactions.
 */
export class RunReader {
  readonly #database: Database;
  /**
   * Checksum of the LSM manifest when it was last loaded, to detect that it has changed. Null
   * before the first read.
   */
  #listChecksum: number | null = null;
  #spans = new Map<LsmIndex, RunSpan[]>();
  /** Number of entries that the current search still has to skip. */
  #skip = 0;
  readonly #store: RunStore;
  readonly #idSegments: SegmentCache;
  readonly #otherSegments: SegmentCache;
  /** Cache of the block read last. Keys that are requested together are often in one block. */
  #lastBlock: { readonly blockId: number; readonly block: RunBlock } | null = null;

  constructor(database: Database) {
    this.#database = database;
    this.#store = new RunStore(database);
    this.#idSegments = new SegmentCache(this.#store, scaledCacheSize(SEGMENT_CACHE_BYTES.ids));
    this.#otherSegments = new SegmentCache(
      this.#store,
      scaledCacheSize(SEGMENT_CACHE_BYTES.others),
    );
  }

  /** Runs `read` in one transaction, after reloading the list of runs if it has changed. */
  reading<T>(read: () => T): T {
    return tablesOf(this.#database).atomically(() => {
      const { checksum } = tableOf(this.#database, 'run_list');
      if (checksum !== this.#listChecksum) this.#load();
      this.#listChecksum = checksum;
      return read();
    });
  }

  spans(index: LsmIndex): readonly RunSpan[] {
    return this.#spans.get(index) ?? NO_SPANS;
  }

  /** Returns the index entries that match `search`, oldest first unless it is reversed. */
  find(index: LsmIndex, search: RunSearch): Uint32Array[] {
    const { low, high, limit, reversed } = search;
    const { keyWords, valueWords } = index;
    const spans = this.spans(index);
    const hash = bloomHash(index, low, 0);
    const found: Uint32Array[] = [];
    this.#skip = search.skip ?? 0;
    for (let i = 0; i < spans.length && found.length < limit; i++) {
      const span = spans[reversed ? spans.length - 1 - i : i]!;
      const { run, start, last } = span;
      if (run.until < low[valueWords]! || run.since > high[valueWords]!) continue;
      const from = compare(low, 0, start, 0, keyWords) < 0 ? start : low;
      const to = compare(high, 0, last, 0, keyWords) > 0 ? last : high;
      if (compare(from, 0, to, 0, keyWords) > 0) continue;
      this.#findIn(index, span, from, to, hash, search, found);
    }
    return found;
  }

  /**
   * Returns the next entries of an index from the key `start` on, sorted across all runs: about
   * `count`, and at least 1 if any exists. Entries with timestamps outside `since` to `until` may
   * be left out.
   */
  from(
    index: LsmIndex,
    start: Uint32Array,
    count: number,
    since = 0n,
    until = TIME_END,
  ): Uint32Array {
    const spans = this.spans(index)
      .filter(({ run }) => run.until >= since >> 32n && run.since <= until >> 32n)
      .map((span) =>
        compare(span.start, 0, start, 0, index.keyWords) < 0 ? { ...span, start } : span,
      );
    // Skip blocks outside the time range: a large run spans years, and a snapshot reads it for one
    // short period after another.
    const next = (key: Uint32Array): Uint32Array => {
      const timestamp = timestampOf(index, key, 0);
      if (timestamp >= since && timestamp < until) return keyAfter(key);
      return runKey(key.subarray(0, index.valueWords), timestamp < since ? since : TIME_END);
    };
    const slice = this.#store.slice(index, spans, Math.ceil(count / BLOCK_ENTRIES), next);
    if (!slice) return new Uint32Array(0);
    return this.#store.entries(index, [...slice.ending, ...slice.partial], slice.last).slice();
  }

  #findIn(
    index: LsmIndex,
    { run }: RunSpan,
    from: Uint32Array,
    to: Uint32Array,
    hash: number,
    { limit, reversed }: RunSearch,
    found: Uint32Array[],
  ): void {
    const { keyWords, entryWords } = index;
    const step = reversed ? -1 : 1;
    const cache = index === IDS ? this.#idSegments : this.#otherSegments;
    for (let key = reversed ? to : from; ;) {
      const segment = cache.segment(index, run, key);
      for (let at = segment.reaching(key); at >= 0 && at < segment.count; at += step) {
        const fence = segment.fence(at);
        const { words, firstAt, lastAt } = fence;
        const isBefore = compare(words, lastAt, from, 0, keyWords) < 0;
        const isAfter = compare(words, firstAt, to, 0, keyWords) > 0;
        if (!isBefore && !isAfter && fence.mayHave(hash)) {
          const block = this.#block(index, fence);
          const begin = block.countBelow(from, false);
          const end = block.countBelow(to, true);
          const skipped = Math.min(this.#skip, end - begin);
          this.#skip -= skipped;
          for (let i = skipped; i < end - begin; i++) {
            const entry = reversed ? end - 1 - i : begin + i;
            found.push(new Uint32Array(entryWords));
            block.unpack(entry, entry + 1, found.at(-1)!, 0);
            if (found.length === limit) return;
          }
        }
        if (reversed && compare(words, firstAt, from, 0, keyWords) <= 0) return;
        if (!reversed && compare(words, lastAt, to, 0, keyWords) >= 0) return;
      }
      key = reversed ? segment.before : keyAfter(segment.last);
      if (compare(key, 0, from, 0, keyWords) < 0) return;
      if (reversed && compare(key, 0, run.first, 0, keyWords) < 0) return;
    }
  }

  #block(index: LsmIndex, fence: FencePointer): RunBlock {
    const { blockId } = fence;
    if (this.#lastBlock?.blockId !== blockId) {
      this.#lastBlock = { blockId, block: this.#store.block(index, fence) };
    }
    return this.#lastBlock.block;
  }

  #load(): void {
    const { runs } = readList(this.#database);
    this.#spans = new Map(INDEXES.map((index) => [index, spansOf(runs[index.name] ?? [])]));
    const current = [...this.#spans.values()].flat().map(({ run }) => run);
    for (const cache of [this.#idSegments, this.#otherSegments]) cache.keepOnly(current);
  }
}
