import type { Digest } from './digest.ts';

/**
 * Number of log entries between two samples of the execution digest. It must be the same on all
 * replicas, or their samples would never be of the same index.
 */
const SAMPLE_EVERY = 256;

/** A replica's execution digest (running hash of all results) after the log entry at `index`. */
export interface DigestSample {
  readonly index: number;
  /** First half of the 64-bit digest. Both halves are signed 32-bit integers. */
  readonly a: number;
  readonly b: number;
}

/**
 * Detects a diverged replica: the leader puts samples of its execution digest into the log, and
 * each replica compares them with its own. A mismatch is only recorded, because it does not show
 * which side is wrong. Not part of the replicated state.
 */
export class DigestComparison {
  /** The latest sample of this replica's digest. Its index is 0 before the first sample. */
  sample: DigestSample = { index: 0, a: 0, b: 0 };
  /** Log index of the last sample that was compared with the leader's. 0: none since loading. */
  comparedIndex = 0;
  /**
   * Log index of the first sample that differed from the leader's. 0: none. Digests are chained, so
   * later samples differ too.
   */
  differsIndex = 0;

  applied(index: number, { a, b }: Digest): void {
    if (index % SAMPLE_EVERY === 0) this.sample = { index, a, b };
  }

  /**
   * Compares the leader's digest sample with the local one. Does nothing if the local sample is of
   * another index, as after a restart.
   */
  compare({ index, a, b }: DigestSample): void {
    const local = this.sample;
    if (local.index !== index) return;
    this.comparedIndex = index;
    if (this.differsIndex === 0 && (local.a !== a || local.b !== b)) this.differsIndex = index;
  }
}
