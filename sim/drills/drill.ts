import type { LoadPlan, TimedFault } from '../plan/plan.ts';
import type { TopologyName, WeightsName } from '../world/topologies.ts';

/** A drill says what is expected to hold, what is done to the cluster, and what would refute it. */
export interface Drill {
  readonly name: string;
  /** The run can refute this one sentence. */
  readonly hypothesis: string;
  readonly topology: TopologyName;
  readonly weights: WeightsName;
  /** Commits need two cities, as in a plan. */
  readonly survives?: 'city';
  readonly arbiter?: true;
  readonly units: number;
  readonly spareUnits?: number;
  readonly durationMs: number;
  /** Servers share so many cores, as in a plan. */
  readonly cores?: number;
  readonly load: LoadPlan;
  /**
   * The run may last longer or shorter than the drill itself. Where one unit has nearly all the load,
   * `zone` leads it, and a drill that is about no certain zone aims there.
   */
  faults(durationMs: number, zone?: string): readonly TimedFault[];
  /** Bounds are set before the run. */
  readonly bounds: Bounds;
  /** The text says why real processes can't have this drill. Null means that they can. */
  readonly notLive: string | null;
}

/** The verdict demands only what is said here, but safety always, see sim/check/. */
export interface Bounds {
  /** At least this share of (unit, 100 ms) pairs must have a success. */
  readonly availability?: number;
  /** At least this share of requests must have a final answer within 2 s of their due time. */
  readonly answeredWithin2s?: number;
  /** A unit that was hit may go without a success for so long at the most. */
  readonly longestGapMs?: number;
  /** Every unit that was hit must have a success so soon after the fault. */
  readonly rtoMs?: number;
  readonly p99Ms?: number;
  /** No request may take longer than this. */
  readonly longestAnswerMs?: number;
  /** This many requests may end in an error. */
  readonly failed?: number;
  /** All leaders must be home so soon after the last fault has healed. */
  readonly failBackMs?: number;
  /**
   * This many servers must be refused, since they were started as an older release than their
   * units' rules allow.
   */
  readonly olderRefused?: number;
  /** These units must take no write while the fault lasts, and resume after it. */
  readonly stops?: 'all units';
  /** This many leaders may change. */
  readonly leadersMoved?: number;
  /** The clients of this share of requests may never learn whether they were done. */
  readonly unknown?: number;
  /** A client may send a request so often on average. */
  readonly timesSent?: number;
  /** Answers while the surge lasts must come to this share of what the run's best seconds gave. */
  readonly surgeGoodput?: number;
  /** Clients that have no part in the surge must have this p99 meanwhile. */
  readonly surgeSmallP99Ms?: number;
  /** Answers must be as fast as before the surge so soon after it. */
  readonly calmAfterSurgeMs?: number;
  /** The promotion must be made, and fence all former servers. With false it must be refused. */
  readonly promoted?: boolean;
  /** A promotion may lose what was acknowledged in so many last ms. 0 means nothing. */
  readonly rpoMs?: number;
  /** Exactly so many clusters must have booked at one time. */
  readonly banks?: 1 | 2;
}

/**
 * A fault takes its time however long the run is, so in a shorter one it may take a larger share.
 */
export function boundsFor({ bounds, durationMs }: Drill, runMs: number): Bounds {
  const times = Math.max(1, durationMs / runMs);
  const scaled = (share: number) => Math.max(0, 1 - (1 - share) * times);
  const { availability, answeredWithin2s } = bounds;
  return {
    ...bounds,
    ...(availability !== undefined && { availability: scaled(availability) }),
    ...(answeredWithin2s !== undefined && { answeredWithin2s: scaled(answeredWithin2s) }),
  };
}
