import type { Database } from 'better-sqlite3';
import { wordsOf } from '../../../ledger/words.ts';
import { BooksCorruption } from '../file/checksums/corruption-error.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';
import { fitsCrc, RunBlock } from './block.ts';
import { compare, keyAfter, type LsmIndex, type RunKey } from './entries.ts';
import type { RunSpan, SortedRun } from './list.ts';
import { type FencePointer, Segment } from './segment.ts';
import { sortEntries } from './sort.ts';

/**
 * One step of a k-way merge of LSM runs: the blocks, from all inputs, that have keys from the
 * current position through `last`.
 */
export interface RunSlice {
  /** The blocks whose last key is at most `last`, ordered by their last keys. */
  readonly ending: BlockRef[];
  /** The blocks that start at or before the key `last` and continue beyond it. */
  readonly partial: BlockRef[];
  readonly last: Uint32Array;
  /** Whether this is the final slice: no input has entries after `last`. */
  readonly isLast: boolean;
}

/** A reference to a block of an LSM run. Only its entries with keys from `start` on count. */
export interface BlockRef {
  readonly fence: FencePointer;
  readonly start: Uint32Array;
}

/** Returns the smallest key that a scan wants after `key`. Blocks in between are skipped unread. */
export type NextKey = (key: Uint32Array) => Uint32Array;

/**
 * Reads the blocks of LSM runs and their segments (groups of fence pointers). Throws if one is
 * missing or fails its CRC-32. Use it in the transaction in which the LSM manifest was read.
 */
export class RunStore {
  readonly #file: string;
  readonly #segments: CheckedTable;
  readonly #blocks: CheckedTable;

  constructor(database: Database) {
    this.#file = database.name;
    this.#segments = tableOf(database, 'run_segment');
    this.#blocks = tableOf(database, 'run_block');
  }

  /**
   * Reads the segment (group of fence pointers) that leads to the LSM run's first entry at or after
   * `key`. `key` must not be beyond the run's last key.
   */
  segment(index: LsmIndex, { number }: SortedRun, key: RunKey): Segment {
    const [row] = this.#segments.rows({ start: [number, keyBytes(key)], limit: 1 });
    const bytes = Number(row?.[0]) === number ? row![2] : undefined;
    const isIntact = bytes instanceof Buffer && fitsCrc(bytes, number);
    const segment = isIntact ? new Segment(index, wordsOf(bytes)) : null;
    if (segment?.covers(key)) return segment;
    const fault = bytes === undefined || isIntact ? 'is missing' : 'fails its CRC-32';
    const name = `the segment of run ${number} for ${index.name} ${keyBytes(key).toString('hex')}`;
    throw new BooksCorruption(this.#file, 'run_segment', `${name} ${fault}`);
  }

  block(index: LsmIndex, { blockId, count }: FencePointer): RunBlock {
    const bytes = this.#blocks.get(blockId)?.[1];
    if (bytes instanceof Buffer && fitsCrc(bytes, blockId))
      return new RunBlock(index, bytes, count);
    const fault = bytes === undefined ? 'is missing' : 'fails its CRC-32';
    throw new BooksCorruption(
      this.#file,
      'run_block',
      `block ${blockId} of ${index.name} ${fault}`,
    );
  }

  *segments(index: LsmIndex, { run, start, last }: RunSpan): Generator<Segment> {
    for (let key = start; compare(key, 0, last, 0, index.keyWords) <= 0;) {
      const segment = this.segment(index, run, key);
      yield segment;
      key = keyAfter(segment.last);
    }
  }

  *blockRefs(
    index: LsmIndex,
    span: RunSpan,
    next: NextKey = keyAfter,
  ): Generator<BlockRef, undefined> {
    const { run, start, last } = span;
    let segment: Segment | null = null;
    for (let key = start; compare(key, 0, last, 0, index.keyWords) <= 0;) {
      if (!segment?.covers(key)) segment = this.segment(index, run, key);
      const fence: FencePointer = segment.fence(segment.reaching(key));
      yield { fence, start };
      key = next(fence.last);
    }
  }

  /**
   * Returns the first step of a k-way merge of `spans`: the key range in which up to `blocks`
   * blocks end. Returns null if the spans are empty.
   */
  slice(
    index: LsmIndex,
    spans: readonly RunSpan[],
    blocks: number,
    next?: NextKey,
  ): RunSlice | null {
    const { keyWords } = index;
    const sources = spans.map((span) => this.blockRefs(index, span, next));
    const heads = sources.map((source) => source.next().value);
    const ending: BlockRef[] = [];
    while (ending.length < blocks) {
      let least = -1;
      for (let i = 0; i < heads.length; i++) {
        if (heads[i] && (least < 0 || endsBefore(index, heads[i]!, heads[least]!))) least = i;
      }
      if (least < 0) break;
      ending.push(heads[least]!);
      heads[least] = sources[least]!.next().value;
    }
    const last = ending.at(-1)?.fence.last;
    if (last === undefined) return null;
    const left = heads.filter((head) => head !== undefined);
    const straddling = left.filter(({ fence }) => compare(fence.first, 0, last, 0, keyWords) <= 0);
    return { ending, partial: straddling, last, isLast: left.length === 0 };
  }

  /**
   * Returns the entries of these LSM blocks with keys through `last`, sorted. The result may be in
   * a shared buffer that the next sort overwrites.
   */
  entries(index: LsmIndex, blockRefs: readonly BlockRef[], last: RunKey): Uint32Array {
    const count = blockRefs.reduce((sum, { fence }) => sum + fence.count, 0);
    const entries = new Uint32Array(count * index.entryWords);
    let to = 0;
    for (const { fence, start } of blockRefs) {
      const block = this.block(index, fence);
      const from = block.countBelow(start, false);
      to = block.unpack(from, Math.max(from, block.countBelow(last, true)), entries, to);
    }
    return sortEntries(index, entries.subarray(0, to));
  }
}

function endsBefore(
  { keyWords }: LsmIndex,
  { fence: a }: BlockRef,
  { fence: b }: BlockRef,
): boolean {
  return compare(a.words, a.lastAt, b.words, b.lastAt, keyWords) < 0;
}

/** Returns an index key as big-endian bytes, the form in which SQLite compares it. */
export function keyBytes(key: RunKey): Buffer {
  const bytes = Buffer.allocUnsafe(key.length * 4);
  for (let word = 0; word < key.length; word++) bytes.writeUInt32BE(key[word]!, word * 4);
  return bytes;
}
