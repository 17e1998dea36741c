import type { CheckedFile } from '../file/checked-file.ts';
import { TIMESTAMP_MAX } from '../read/stored-rows.ts';
import { BLOCK_ENTRIES } from '../runs/block.ts';
import { compare, HISTORY, INDEXES, type Index, timestampOf } from '../runs/entries.ts';
import type { Run, Span } from '../runs/list.ts';
import { RunReader } from '../runs/reader.ts';
import { type Fence, hashOf } from '../runs/segment.ts';
import { keyBytes, RunStore } from '../runs/store.ts';
import { EntrySums } from '../runs/sums.ts';
import { checkedAfter } from './chunk.ts';
import { differ, mustEqual } from './difference.ts';

const blockEntries = new Uint32Array(BLOCK_ENTRIES * HISTORY.entryWords);

/**
 * Checks the sorted runs by themselves, and finds entries in them for the checks of the rows. Use
 * it within one transaction.
 */
export class RunCheck {
  /** The entries are taken off already. The caller adds the rows. */
  readonly sums = new EntrySums();
  #areFound = true;
  readonly #file: CheckedFile;
  readonly #reader: RunReader;
  readonly #counts = new Map<Index, number>();
  #segments = 0;
  #blocks = 0;

  constructor(file: CheckedFile) {
    this.#file = file;
    this.#reader = new RunReader(file.database);
    this.#reader.reading(() => this.#checkAll());
  }

  /** If this is true, looking up the entries of all rows in `sums` would show nothing. */
  get fitRows(): boolean {
    return this.#areFound && INDEXES.every((index) => this.sums.agrees(index));
  }

  /** Counts the entries after the base in all runs of the index. */
  count(index: Index): number {
    return this.#counts.get(index) ?? 0;
  }

  /** Gives the entry with this key, as a reader finds it. */
  find(index: Index, key: Uint32Array): Uint32Array | undefined {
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

  #checkSpan(store: RunStore, index: Index, span: Span): void {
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
    for (const part of store.parts(index, span)) {
      const { first, last, place } = part.fence;
      if (before !== null && compare(before, 0, first, 0, keyWords) >= 0) {
        differ('run_segment', `block ${place}`, 'keys after those of the block before', 'others');
      }
      before = last;
      const block = store.block(index, part.fence);
      const all = blockEntries.subarray(0, block.unpack(0, part.fence.count, blockEntries, 0));
      this.#areFound &&= areFound(index, span.run, part.fence, all);
      const [from, end] = [block.countBelow(span.start, false), block.countBelow(span.last, true)];
      const entries = all.subarray(from * entryWords, end * entryWords);
      this.sums.takeEntries(index, entries, after, TIMESTAMP_MAX);
      count += entries.length / entryWords;
      for (let at = 0; isOld && at < entries.length; at += entryWords) {
        if (timestampOf(index, entries, at) <= after) count -= 1;
      }
      this.#blocks += 1;
    }
    this.#counts.set(index, count);
  }
}

/** True if a search comes to each entry of the block: by its run's times, its fence and their order. */
function areFound(
  index: Index,
  { since, until }: Run,
  fence: Fence,
  entries: Uint32Array,
): boolean {
  const { entryWords, keyWords, valueWords } = index;
  for (let at = 0; at < entries.length; at += entryWords) {
    const time = entries[at + valueWords]!;
    if (time < since || time > until || !fence.mayHave(hashOf(index, entries, at))) return false;
    if (at > 0 && compare(entries, at - entryWords, entries, at, keyWords) >= 0) return false;
  }
  const lastAt = entries.length - entryWords;
  return (
    compare(entries, 0, fence.words, fence.firstAt, keyWords) === 0 &&
    compare(entries, lastAt, fence.words, fence.lastAt, keyWords) === 0
  );
}
