import { BLOCK_ENTRIES } from './block.ts';
import { SEGMENT_BLOCKS } from './segment.ts';

/**
 * Says in which portions the books are written. Readers depend on none of these. The simulator makes
 * them small, so that a few hundred rows need merges and pruning of many steps.
 */
export interface WriteSizes {
  /** A block of a sorted run has up to so many entries, and never more than BLOCK_ENTRIES. */
  readonly blockEntries: number;
  readonly segmentBlocks: number;
  /** So many runs of a level are merged into one. A level's runs are as many times larger. */
  readonly mergedRuns: number;
  /** All runs that are smaller than `mergedRuns` times this are of the lowest level. */
  readonly levelEntriesMin: number;
  /**
   * Each merge goes on by so many entries for each that is added. With 2 it is done before its level
   * has enough runs for the next. This also bounds the work of a commit.
   */
  readonly mergePace: number;
  readonly sliceBlocksMin: number;
  /** A step of pruning looks at so many rows of a table, or blocks of transfers. */
  readonly pruneRows: number;
  readonly pruneBlocks: number;
  /** A snapshot's transfers are inserted in groups of this size, each of which makes a sorted run. */
  readonly snapshotRows: number;
}

/** With these a step of pruning takes some milliseconds. */
export const WRITE_SIZES: WriteSizes = {
  blockEntries: BLOCK_ENTRIES,
  segmentBlocks: SEGMENT_BLOCKS,
  mergedRuns: 8,
  levelEntriesMin: 64,
  mergePace: 2,
  sliceBlocksMin: 2 * SEGMENT_BLOCKS,
  pruneRows: 1_024,
  pruneBlocks: 64,
  snapshotRows: 32_768,
};
