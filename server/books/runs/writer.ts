import type { Database } from 'better-sqlite3';
import type { Horizon } from '../../../ledger/horizon.ts';
import { invariant } from '../../../ledger/invariant.ts';
import { filterRows } from '../../core/books/row.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { chunks, slice } from '../file/columns.ts';
import { partitionPoint } from '../file/search.ts';
import { BLOCK_ENTRIES, packBlock, type RunBlock } from './block.ts';
import { compare, HISTORY, IDS, type LsmIndex } from './entries.ts';
import { inputSpans, type RunList, readList, type SortedRun, spansOf, writeList } from './list.ts';
import { bloomHash, type FencePointer, fenceOf, packSegment, type Segment } from './segment.ts';
import { WRITE_SIZES, type WriteSizes } from './sizes.ts';
import { sortEntries } from './sort.ts';
import { type BlockRef, keyBytes, type RunSlice, RunStore } from './store.ts';

/**
 * Maximum number of blocks per run that are searched for duplicates of new entries. Compaction
 * finds any others later.
 */
const CHECKED_BLOCKS = 8;
const WORD_MAX = 0xffff_ffff;

/**
 * Writes the size-tiered LSM indexes: it appends new entries as a sorted run, and advances
 * compactions incrementally. All its state is stored in the file, so a compaction resumes after a
 * crash. Call `save` before each commit, and create a new writer after a rollback.
 */
export class RunWriter {
  readonly #database: Database;
  readonly #sizes: WriteSizes;
  readonly #pinnedBelow: number;
  readonly #list: RunList;
  readonly #store: RunStore;
  readonly #blocks: CheckedTable;
  readonly #segments: CheckedTable;

  /**
   * Opens the LSM indexes for writing. Runs numbered below `pinnedBelow` are exempt from compaction,
   * because a snapshot is reading them.
   */
  constructor(database: Database, sizes: WriteSizes = WRITE_SIZES, pinnedBelow = 0) {
    this.#pinnedBelow = pinnedBelow;
    this.#sizes = sizes;
    this.#database = database;
    this.#list = readList(database);
    this.#store = new RunStore(database);
    this.#blocks = tableOf(database, 'run_block');
    this.#segments = tableOf(database, 'run_segment');
  }

  /**
   * Adds entries to an index as a new run, and advances its compactions. They must be newer than
   * all stored entries with the same value. `entries` may be overwritten.
   */
  add(index: LsmIndex, entries: Uint32Array): void {
    if (entries.length === 0) return;
    invariant(entries.length % index.entryWords === 0, 'the last entry is not whole');
    const runs = this.#runsOf(index);
    const added = this.#newRun(WORD_MAX, 0, []);
    widenTimes(index, added, entries);
    const sorted = sortEntries(index, entries);
    // A duplicate user data entry would need a duplicate row, whose timestamp is checked on insert.
    if (index === IDS || index === HISTORY) this.assertNew(index, sorted);
    this.#extend(index, added, this.#writeBlocks(index, sorted));
    invariant(added.count * index.entryWords === entries.length, 'a new run lacks entries');
    runs.push(added);
    this.#beginMerges(runs);
    const { sliceBlocksMin, mergePace, blockEntries } = this.#sizes;
    const blocks = Math.max(sliceBlocksMin, (mergePace * added.count) / blockEntries);
    for (const run of runs) {
      if (run.inputs.length > 1 && run.number >= this.#pinnedBelow) this.#merge(index, run, blocks);
    }
  }

  /**
   * Returns a function that appends sorted entries to a new run, which becomes the index's oldest.
   * An entry's key is an indexed value, such as a transfer id or user data, and a booking time.
   * Each appended entry must have an earlier time than all stored entries with its indexed value.
   */
  beginOldest(index: LsmIndex): (sorted: Uint32Array) => void {
    const run = this.#newRun(WORD_MAX, 0, []);
    return (sorted) => {
      if (sorted.length === 0) return;
      if (run.count === 0) this.#runsOf(index).unshift(run);
      widenTimes(index, run, sorted);
      this.#extend(index, run, this.#writeBlocks(index, sorted));
    };
  }

  /**
   * Does one step of removing archived entries from an index. It rewrites part of a run that has
   * entries old enough to be archived, keeping those for which `stays` is true. Returns false if no
   * such run is left.
   */
  prune(
    index: LsmIndex,
    { epoch, row }: Horizon,
    stays: (entries: Uint32Array, at: number) => boolean,
  ): boolean {
    const runs = this.#list.runs[index.name] ?? [];
    const isDue = ({ since, pruned, inputs }: SortedRun): boolean =>
      since <= Number(row >> 32n) && (pruned !== epoch || inputs.length > 0);
    const at = runs.findIndex(isDue);
    if (at < 0) return false;
    const due = runs[at]!;
    if (due.inputs.length > 1) this.#merge(index, due, this.#sizes.sliceBlocksMin);
    else if (due.inputs.length === 0) {
      runs[at] = { ...this.#newRun(due.since, due.until, [due]), pruned: epoch };
    } else {
      this.#pruneSlice(index, due, stays);
      if (due.inputs.length === 0 && due.count === 0) runs.splice(at, 1);
    }
    return true;
  }

  #pruneSlice(
    index: LsmIndex,
    run: SortedRun,
    stays: (entries: Uint32Array, at: number) => boolean,
  ): void {
    const blocks = this.#sizes.sliceBlocksMin;
    const { ending, last, isLast } = this.#store.slice(index, inputSpans(run), blocks)!;
    const all = this.#store.entries(index, ending, last).slice();
    const entries = filterRows(all, index.entryWords, (at) => stays(all, at));
    let fences = ending.map(({ fence }) => fence);
    if (entries.length < all.length) {
      for (const { blockId } of fences) this.#drop(blockId);
      fences = this.#writeBlocks(index, entries);
    }
    this.#dropSegments(run.inputs[0]!, last);
    if (fences.length > 0) this.#extend(index, run, fences);
    invariant(run.count <= run.inputs[0]!.count, 'pruning has added entries');
    run.through = isLast ? undefined : [...last];
    if (isLast) run.inputs = [];
  }

  /**
   * Spot-checks that the entries are not yet in the index, and throws if it finds one. `entries`
   * may be overwritten.
   */
  assertNew(index: LsmIndex, entries: Uint32Array): void {
    const { entryWords, keyWords, uniqueWords } = index;
    const sorted = sortEntries(index, entries);
    const key = new Uint32Array(keyWords);
    const found = new Uint32Array(entryWords);
    for (const { run, start, last } of spansOf(this.#list.runs[index.name] ?? [])) {
      let segment: Segment | null = null;
      let at = seek(index, sorted, start, 0, uniqueWords);
      for (let blocks = 0; blocks < CHECKED_BLOCKS && at < sorted.length; blocks++) {
        key.set(sorted.subarray(at, at + uniqueWords));
        const from = compare(key, 0, start, 0, keyWords) < 0 ? start : key;
        if (compare(from, 0, last, 0, keyWords) > 0) break;
        if (!segment?.covers(from)) segment = this.#store.segment(index, run, from);
        const fence = segment.fence(segment.reaching(from));
        let block: RunBlock | null = null;
        at = Math.max(at, seek(index, sorted, fence.words, fence.firstAt, uniqueWords));
        for (let left = BLOCK_ENTRIES; at < sorted.length && left > 0; at += entryWords, left--) {
          if (compare(sorted, at, fence.words, fence.lastAt, uniqueWords) > 0) break;
          if (!fence.mayHave(bloomHash(index, sorted, at))) continue;
          block ??= this.#store.block(index, fence);
          key.set(sorted.subarray(at, at + uniqueWords));
          const entry = block.countBelow(key, false);
          block.unpack(entry, entry + 1, found, 0);
          if (isSame(index, found, 0, sorted, at)) duplicate(index);
        }
      }
    }
  }

  save(transferCount: number): void {
    writeList(this.#database, this.#list, transferCount);
  }

  #runsOf({ name }: LsmIndex): SortedRun[] {
    this.#list.runs[name] ??= [];
    return this.#list.runs[name];
  }

  #newRun(since: number, until: number, inputs: SortedRun[]): SortedRun {
    return { number: this.#list.nextNumber++, count: 0, first: [], last: [], since, until, inputs };
  }

  /**
   * Starts a compaction wherever `mergedRuns` adjacent runs are of one level. Merging only
   * neighbours keeps runs in time order. A run counts as at least the level of those after it, so
   * that no small run is stranded between larger ones.
   */
  #beginMerges(runs: SortedRun[]): void {
    for (let at = runs.length - 1, level = 0, count = 0; at >= 0; at--) {
      if (runs[at]!.number < this.#pinnedBelow) return;
      const runLevel = levelOf(runs[at]!, this.#sizes);
      if (runLevel > level) [level, count] = [runLevel, 0];
      count = runs[at]!.inputs.length > 0 ? 0 : count + 1;
      if (count < this.#sizes.mergedRuns) continue;
      const inputs = runs.slice(at, at + count);
      const since = Math.min(...inputs.map((run) => run.since));
      const until = Math.max(...inputs.map((run) => run.until));
      runs.splice(at, count, this.#newRun(since, until, inputs));
      count = 0;
    }
  }

  /**
   * Does one step of a compaction: moves about `blocks` blocks of entries from the run's inputs
   * into the run.
   */
  #merge(index: LsmIndex, run: SortedRun, blocks: number): void {
    const next = this.#store.slice(index, inputSpans(run), blocks)!;
    const { kept, entries } = this.#take(index, next);
    // Delete first, so that the new blocks reuse the freed pages and each page is written once.
    const keeps = new Set(kept);
    const blockIds = next.ending
      .filter((part) => !keeps.has(part))
      .map(({ fence }) => fence.blockId);
    for (const place of blockIds.sort((a, b) => a - b)) this.#drop(place);
    for (const input of run.inputs) this.#dropSegments(input, next.last);
    const fences: FencePointer[] = [];
    let from = 0;
    for (const { fence } of kept) {
      const end = seek(index, entries, fence.words, fence.firstAt, index.keyWords);
      if (end > from) fences.push(...this.#writeBlocks(index, entries.subarray(from, end)));
      fences.push(fence);
      from = end;
    }
    this.#extend(index, run, fences.concat(this.#writeBlocks(index, entries.subarray(from))));
    const left = run.inputs.reduce((sum, { count }) => sum + count, 0) - run.count;
    invariant(next.isLast ? left === 0 : left > 0, 'a merge has lost or repeated entries');
    if (next.isLast) run.inputs = [];
  }

  #dropSegments({ number }: SortedRun, last: Uint32Array): void {
    this.#segments.delete([number, keyBytes([0])], [number, keyBytes(last)]);
  }

  #drop(place: number): void {
    invariant(this.#blocks.delete([place]) === 1, 'a block of a run is dropped twice');
  }

  /**
   * Splits a compaction step into the blocks that can be reused unchanged, because no other entry
   * is in their key range, and the sorted entries of all other blocks. Ascending keys are thus
   * written only once.
   */
  #take(
    index: LsmIndex,
    { ending, partial, last }: RunSlice,
  ): { kept: BlockRef[]; entries: Uint32Array } {
    const { keyWords } = index;
    let kept: BlockRef[] = [];
    for (const part of ending) {
      const { words, firstAt, count } = part.fence;
      const before = kept.at(-1)?.fence;
      if (
        count < this.#sizes.blockEntries / 2 ||
        compare(words, firstAt, part.start, 0, keyWords) < 0
      )
        continue;
      if (before && compare(words, firstAt, before.words, before.lastAt, keyWords) < 0) continue;
      kept.push(part);
    }
    if (kept.length < ending.length / 2) kept = [];
    // The blocks in `kept` don't overlap, so the second iteration drops none.
    for (;;) {
      const keeps = new Set(kept);
      const others = [...ending.filter((part) => !keeps.has(part)), ...partial];
      const entries = this.#store.entries(index, others, last);
      kept = kept.filter(({ fence }) => {
        const at = seek(index, entries, fence.words, fence.firstAt, keyWords);
        return (
          at === entries.length || compare(entries, at, fence.words, fence.lastAt, keyWords) > 0
        );
      });
      if (kept.length === keeps.size) return { kept, entries };
    }
  }

  #writeBlocks(index: LsmIndex, entries: Uint32Array): FencePointer[] {
    const { entryWords } = index;
    for (let at = entryWords; at < entries.length; at += entryWords) {
      if (isSame(index, entries, at - entryWords, entries, at)) duplicate(index);
    }
    const blocks = chunks(entries.length / entryWords, this.#sizes.blockEntries);
    return Array.from(blocks, ([from, count]) => {
      const some = slice(entries, entryWords, from, count);
      const place = this.#list.nextNumber++;
      this.#blocks.insert(place, packBlock(index, some, place));
      return fenceOf(index, some, place);
    });
  }

  /** Appends stored blocks to a run, by writing segments with their fence pointers. */
  #extend(index: LsmIndex, run: SortedRun, fences: readonly FencePointer[]): void {
    const { keyWords } = index;
    let last: Uint32Array = Uint32Array.from(run.last);
    for (const [from, count] of chunks(fences.length, this.#sizes.segmentBlocks)) {
      const some = fences.slice(from, from + count);
      const segment = packSegment(index, run.number, last, some);
      for (const fence of some) {
        if (run.count > 0 && isSame(index, last, 0, fence.words, fence.firstAt)) duplicate(index);
        const order = run.count > 0 ? compare(last, 0, fence.words, fence.firstAt, keyWords) : -1;
        invariant(order < 0, 'the blocks of a run overlap');
        last = fence.last;
        run.count += fence.count;
      }
      this.#segments.insert(run.number, keyBytes(last), segment);
    }
    if (run.first.length === 0) run.first = [...fences[0]!.first];
    run.last = [...last];
  }
}

export function duplicate({ name }: LsmIndex): never {
  throw new Error(`an entry of ${name} is in the books already`);
}

function widenTimes(
  { valueWords, entryWords }: LsmIndex,
  run: SortedRun,
  entries: Uint32Array,
): void {
  let { since, until } = run;
  for (let at = valueWords; at < entries.length; at += entryWords) {
    if (entries[at]! < since) since = entries[at]!;
    if (entries[at]! > until) until = entries[at]!;
  }
  [run.since, run.until] = [since, until];
}

/**
 * Whether two entries are duplicates. It compares from the last word, where sorted neighbours are
 * most likely to differ.
 */
function isSame(
  index: LsmIndex,
  a: Uint32Array,
  aAt: number,
  b: Uint32Array,
  bAt: number,
): boolean {
  for (let word = index.uniqueWords - 1; word >= 0; word--) {
    if (a[aAt + word] !== b[bAt + word]) return false;
  }
  return true;
}

function levelOf(
  { count, inputs }: SortedRun,
  { levelEntriesMin, mergedRuns }: WriteSizes,
): number {
  let size = inputs.length > 0 ? Math.max(...inputs.map((input) => input.count)) : count;
  let level = 0;
  for (; size >= levelEntriesMin * mergedRuns; size /= mergedRuns) level += 1;
  return level;
}

/**
 * Returns the word offset of the first sorted entry that is not below the key at `key[at]`,
 * comparing `words` words (a lower bound).
 */
function seek(
  { entryWords }: LsmIndex,
  entries: Uint32Array,
  key: Uint32Array,
  at: number,
  words: number,
): number {
  const isBefore = (entry: number) => compare(entries, entry * entryWords, key, at, words) < 0;
  return partitionPoint(entries.length / entryWords, isBefore) * entryWords;
}
