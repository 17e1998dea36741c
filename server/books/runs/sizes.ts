import { BLOCK_ENTRIES } from './block.ts';
import { SEGMENT_BLOCKS } from './segment.ts';

/**
 * Tuning parameters for writing a unit's SQLite file: LSM block sizes, compaction and archiving
 * steps. Readers don't depend on them. The simulator makes them small, so that a few hundred rows
 * cause multi-step compaction and pruning.
 */
export interface WriteSizes {
  /** Maximum number of entries in a block of an LSM run. At most BLOCK_ENTRIES. */
  readonly blockEntries: number;
  readonly segmentBlocks: number;
  /**
   * Fan-in of LSM compaction: the number of runs of one level that are merged into one. It is also
   * the size ratio between levels.
   */
  readonly mergedRuns: number;
  /**
   * Base size of the LSM levels: a run with fewer than `mergedRuns` times this number of entries is
   * in level 0.
   */
  readonly levelEntriesMin: number;
  /**
   * Number of entries by which each LSM compaction advances per entry added, which bounds the work
   * of a commit. With 2, a compaction ends before its level has enough runs for the next.
   */
  readonly mergePace: number;
  /** Minimum number of blocks that one step of an LSM compaction processes. */
  readonly sliceBlocksMin: number;
  /** Number of table rows that one step of deleting archived data examines. */
  readonly pruneRows: number;
  /** Number of stored blocks of transfers that one step of deleting archived data examines. */
  readonly pruneBlocks: number;
  /**
   * Number of transfers from a snapshot that are buffered and inserted together. Each group becomes
   * one LSM run.
   */
  readonly snapshotRows: number;
}

/**
 * The tuning parameters for SQLite writes that real servers use. With them, one step of deleting
 * archived data takes some milliseconds.
 */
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
