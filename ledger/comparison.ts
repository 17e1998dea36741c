import type { Digest } from './digest.ts';

/**
 * Number of log entries between two samples of the running hash of results, which replicas compare
 * to detect divergence. It must be equal on all replicas, so that they sample the same indexes.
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
 * Detects a diverged replica: the leader puts samples of its running hash of all results (digest)
 * into the log, and each replica compares them with its own. A mismatch is only recorded, because
 * it does not show which side is wrong. Not part of the replicated state.
 */
export class DigestComparison {
  /**
   * The latest sample of this replica's running hash of results. Its index is 0 before the first.
   */
  sample: DigestSample = { index: 0, a: 0, b: 0 };
  /**
   * Log index at which this replica's hash of results was last compared with the leader's. 0: not
   * since startup.
   */
  comparedIndex = 0;
  /**
   * Log index at which this replica's hash of results first differed from the leader's. 0: it has
   * not. The hash is cumulative, so later samples differ too.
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
