import { z } from 'zod';
import { SHARE } from './faults.ts';

const MS = z.number().min(0);
const COUNT = z.int().min(0);

/**
 * Schema of a run's pass criteria (bounds). An absent bound is not checked. The safety checks in
 * sim/check/ always apply.
 */
export const BOUNDS = z.strictObject({
  /** Minimum fraction of 100 ms windows, counted per unit, in which a request succeeded. */
  availability: SHARE.exactOptional(),
  /** Minimum fraction of requests that are answered within 2 s of their scheduled time. */
  answeredWithin2s: SHARE.exactOptional(),
  /**
   * Longest time for which any unit may be without a leader, or have writes waiting without a
   * success.
   */
  longestGapMs: MS.exactOptional(),
  /**
   * Recovery time objective: longest time from a fault until every interrupted unit answers again.
   */
  rtoMs: MS.exactOptional(),
  p99Ms: MS.exactOptional(),
  /** Longest latency allowed for any single request. */
  longestAnswerMs: MS.exactOptional(),
  /** Maximum number of requests that may fail or stay unanswered. */
  failed: COUNT.exactOptional(),
  /**
   * Longest time from the end of the last fault until all leaders are back in their original zones.
   */
  failBackMs: MS.exactOptional(),
  /**
   * Exact number of server starts that must be refused because the server was downgraded to a
   * release that is too old for the cluster's data formats.
   */
  olderRefused: COUNT.exactOptional(),
  /**
   * If set, no unit may book a transfer while the faults last, and every unit must resume
   * afterwards.
   */
  stops: z.literal('all units').exactOptional(),
  /** Maximum number of leader changes during the run. */
  leadersMoved: COUNT.exactOptional(),
  /**
   * Maximum fraction of requests whose client gives up without knowing whether they took effect.
   */
  unknown: SHARE.exactOptional(),
  /** Maximum average number of times that a request is sent, including the first attempt. */
  timesSent: z.number().min(1).exactOptional(),
  /** Minimum throughput during the load surge, as a fraction of that in the run's best 5 s. */
  surgeGoodput: SHARE.exactOptional(),
  /** Maximum p99 latency during the load surge, for the clients that don't take part in it. */
  surgeSmallP99Ms: MS.exactOptional(),
  /** Longest time from the end of the load surge until latency is back to normal. */
  calmAfterSurgeMs: MS.exactOptional(),
  /**
   * True: after a disaster, the surviving server must succeed in founding a new cluster
   * (promotion), and all servers of the old cluster must stop. False: the promotion must be
   * refused.
   */
  promoted: z.boolean().exactOptional(),
  /**
   * Recovery point objective: a disaster failover may lose the transfers that were acknowledged in
   * the last `rpoMs` before it. 0 allows no loss.
   */
  rpoMs: MS.exactOptional(),
  /**
   * Exact number of clusters that must have booked transfers at the same time. 2 is a split brain.
   */
  banks: z.literal([1, 2]).exactOptional(),
});

export type DrillBounds = Readonly<z.infer<typeof BOUNDS>>;
