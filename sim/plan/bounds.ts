import { z } from 'zod';
import { SHARE } from './faults.ts';

const MS = z.number().min(0);
const COUNT = z.int().min(0);

/** The verdict demands only what is said here, but safety always, see sim/check/. */
export const BOUNDS = z.strictObject({
  /** At least this share of (unit, 100 ms) pairs must have a success. */
  availability: SHARE.exactOptional(),
  /** At least this share of requests must have a final answer within 2 s of their due time. */
  answeredWithin2s: SHARE.exactOptional(),
  /** A unit that was hit may go without a success for so long at the most. */
  longestGapMs: MS.exactOptional(),
  /** Every unit that was hit must have a success so soon after the fault. */
  rtoMs: MS.exactOptional(),
  p99Ms: MS.exactOptional(),
  /** No request may take longer than this. */
  longestAnswerMs: MS.exactOptional(),
  /** This many requests may end in an error. */
  failed: COUNT.exactOptional(),
  /** All leaders must be home so soon after the last fault has healed. */
  failBackMs: MS.exactOptional(),
  /**
   * This many servers must be refused, since they were started as an older release than their
   * units' rules allow.
   */
  olderRefused: COUNT.exactOptional(),
  /** These units must take no write while the fault lasts, and resume after it. */
  stops: z.literal('all units').exactOptional(),
  /** This many leaders may change. */
  leadersMoved: COUNT.exactOptional(),
  /** The clients of this share of requests may never learn whether they were done. */
  unknown: SHARE.exactOptional(),
  /** A client may send a request so often on average. */
  timesSent: z.number().min(1).exactOptional(),
  /** Answers while the surge lasts must come to this share of what the run's best seconds gave. */
  surgeGoodput: SHARE.exactOptional(),
  /** Clients that have no part in the surge must have this p99 meanwhile. */
  surgeSmallP99Ms: MS.exactOptional(),
  /** Answers must be as fast as before the surge so soon after it. */
  calmAfterSurgeMs: MS.exactOptional(),
  /** The promotion must be made, and fence all former servers. With false it must be refused. */
  promoted: z.boolean().exactOptional(),
  /** A promotion may lose what was acknowledged in so many last ms. 0 means nothing. */
  rpoMs: MS.exactOptional(),
  /** Exactly so many clusters must have booked at one time. */
  banks: z.literal([1, 2]).exactOptional(),
});

export type Bounds = Readonly<z.infer<typeof BOUNDS>>;
