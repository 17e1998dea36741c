import { TIMESTAMP_MAX } from '../../core/reads/source.ts';
import type { CheckedFile } from '../file/checked-file.ts';
import { BLOCK_ENTRIES } from '../runs/block.ts';
import { compare, HISTORY, INDEXES, type LsmIndex, timestampOf } from '../runs/entries.ts';
import type { RunSpan, SortedRun } from '../runs/list.ts';
import { RunReader } from '../runs/reader.ts';
import { bloomHash, type FencePointer } from '../runs/segment.ts';
import { keyBytes, RunStore } from '../runs/store.ts';
import { EntrySums } from '../runs/sums.ts';
import { checkedAfter } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';

const blockEntries = new Uint32Array(BLOCK_ENTRIES * HISTORY.entryWords);

/**
 * Verifies the structure of the LSM runs on construction, and then looks up entries for the checks
 * of the rows. Use it within one transaction.
 */
export class RunCheck {
  /**
   * Multiset hash that compares the indexes with the rows. The stored entries are already
   * subtracted, and the caller must add the rows.
   */
  readonly sums = new EntrySums();
  #areFound = true;
  readonly #file: CheckedFile;
  readonly #reader: RunReader;
  readonly #counts = new Map<LsmIndex, number>();
  #segments = 0;
  #blocks = 0;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#reader = new RunReader(file.database);
    this.#reader.reading(() => this.#checkAll());
  }

  /**
   * Whether the LSM indexes have exactly the entries for the transfers added to the multiset hash
   * `sums`, and searches reach every entry. If so, the slow lookup of each transfer can be skipped.
   */
  get matchRows(): boolean {
    return this.#areFound && INDEXES.every((index) => this.sums.agrees(index));
  }

  /** Returns the number of entries in the index that belong to unarchived transfers. */
  count(index: LsmIndex): number {
    return this.#counts.get(index) ?? 0;
  }

  /**
   * Looks up the entry with this key by the normal read path. Returns undefined if there is none.
   */
  find(index: LsmIndex, key: Uint32Array): Uint32Array | undefined {
    return this.#reader.find(index, { low: key, high: key, limit: 1, reversed: false })[0];
  }

  #checkAll(): void {
    const { database } = this.#file;
    const store = new RunStore(database);
    for (const index of INDEXES) {
      for (const span of this.#reader.spans(index)) this.#checkSpan(store, index, span);
    }
    const rowsOf = (table: string) =>
      database.prepare(`SELECT count(*) FROM ${table}`).pluck().get() as number;
    mustEqual('run_segment', 'number of rows', this.#segments, rowsOf('run_segment'));
    mustEqual('run_block', 'number of rows', this.#blocks, rowsOf('run_block'));
  }

  #checkSpan(store: RunStore, index: LsmIndex, span: RunSpan): void {
    const { keyWords, entryWords } = index;
    const { number } = span.run;
    const row = this.#file.database.prepare(
      'SELECT 1 FROM run_segment WHERE run = ? AND last_key = ?',
    );
    for (const { last } of store.segments(index, span)) {
      const key = keyBytes(last);
      const name = `run ${number} up to ${key.toString('hex')}`;
      if (row.get(number, key) === undefined) differ('run_segment', name, 'a row', 'none');
      this.#segments += 1;
    }
    const after = checkedAfter(this.#file);
    const isOld = span.run.since <= after >> 32n;
    let count = this.count(index);
    let before: Uint32Array | null = null;
    for (const part of store.blockRefs(index, span)) {
      const { first, last, blockId } = part.fence;
      if (before !== null && compare(before, 0, first, 0, keyWords) >= 0) {
        differ('run_segment', `block ${blockId}`, 'keys after those of the block before', 'others');
      }
      before = last;
      const block = store.block(index, part.fence);
      const all = blockEntries.subarray(0, block.unpack(0, part.fence.count, blockEntries, 0));
      this.#areFound &&= areFound(index, span.run, part.fence, all);
      const [from, end] = [block.countBelow(span.start, false), block.countBelow(span.last, true)];
      const entries = all.subarray(from * entryWords, end * entryWords);
      this.sums.subtract(index, entries, after, TIMESTAMP_MAX);
      count += entries.length / entryWords;
      for (let at = 0; isOld && at < entries.length; at += entryWords) {
        if (timestampOf(index, entries, at) <= after) count -= 1;
      }
      this.#blocks += 1;
    }
    this.#counts.set(index, count);
  }
}

/**
 * Whether a search would find every entry of a block: each must be within its run's time range,
 * pass the Bloom filter and be in order, and the fence must have the right first and last key.
 */
function areFound(
  index: LsmIndex,
  { since, until }: SortedRun,
  fence: FencePointer,
  entries: Uint32Array,
): boolean {
  const { entryWords, keyWords, valueWords } = index;
  for (let at = 0; at < entries.length; at += entryWords) {
    const time = entries[at + valueWords]!;
    if (time < since || time > until || !fence.mayHave(bloomHash(index, entries, at))) return false;
    if (at > 0 && compare(entries, at - entryWords, entries, at, keyWords) >= 0) return false;
  }
  const lastAt = entries.length - entryWords;
  return (
    compare(entries, 0, fence.words, fence.firstAt, keyWords) === 0 &&
    compare(entries, lastAt, fence.words, fence.lastAt, keyWords) === 0
  );
}
