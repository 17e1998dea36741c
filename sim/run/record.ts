import type { ServerId } from '../../consensus/types.ts';
import type { AcknowledgedProof, Finding, MoneyProof } from '../check/checker.ts';
import type { RequestLog } from '../load/request-log.ts';
import type { FaultRecord, RunPlan } from '../plan/plan.ts';

/**
 * Everything observed in one run, simulated or with real processes. The metrics, the verdict and
 * the report are derived from it alone. Times are in ms from the start of the load.
 */
export interface RunRecord {
  readonly mode: 'simulated' | 'live';
  readonly plan: RunPlan;
  /**
   * Hash of every event of a simulated run, equal for identical runs. Null for a run of real
   * processes.
   */
  readonly runHash: string | null;
  /**
   * When the load stopped. The run ends later, after the faults are healed and the cluster is
   * settled and checked.
   */
  readonly loadEndedMs: number;
  readonly endedMs: number;
  readonly servers: readonly { readonly id: ServerId; readonly zone: string }[];
  readonly requests: RequestLog;
  /**
   * Every change of leader of the units from 1 on, in order of time. The initial leaders are
   * included with a time of 0 or less.
   */
  readonly leaders: readonly LeaderChange[];
  /**
   * Each time that a server started to request votes, which shows when a leader's loss was
   * detected. Only the first ones are kept.
   */
  readonly candidacies: readonly LeaderChange[];
  readonly faults: readonly FaultRecord[];
  /** Warnings and errors that the servers logged. Only the first ones are kept. */
  readonly log: readonly RunLogLine[];
  /** The violations that the checks found. Empty if there are none. */
  readonly findings: readonly Finding[];
  /** Number of items that each check examined, by check name. A check with 0 has proved nothing. */
  readonly checksMade: Readonly<Record<string, number>>;
  /** How often each rare code path was taken, by name. */
  readonly coverage: Readonly<Record<string, number>>;
  readonly acknowledged: AcknowledgedProof;
  readonly money: readonly MoneyProof[];
  /**
   * What the disaster failover to the remote city has cost, such as lost transfers. Present only if
   * the plan has such a failover, or a tie-breaker between two cities.
   */
  readonly cities?: PromotionSummary | undefined;
}

/**
 * What a disaster promotion (one surviving server founds a new cluster) has cost. All counts are 0
 * if there was none.
 */
export interface PromotionSummary {
  /** When the surviving server started as the new cluster, or null if it never did. */
  readonly promotedMs: number | null;
  /** Error code with which the promotion was refused, or null. */
  readonly refusal: string | null;
  /** Number of transfers that the old cluster acknowledged and the failover to the new one lost. */
  readonly lost: number;
  /**
   * Recovery point (RPO): the time from the first acknowledgement of a lost transfer to the old
   * cluster's last acknowledged booking.
   */
  readonly rpoMs: number;
  /**
   * Number of requests that clients resent because the failover to the new cluster might have lost
   * them.
   */
  readonly sentAgain: number;
  /** Number of lost transfers that were not booked when they were resent. */
  readonly refusedAgain: number;
  /**
   * Duration of split brain: how long after the new cluster's start the old one still acknowledged
   * transfers that are lost.
   */
  readonly twoBanksMs: number;
  /** Number of servers of the old, replaced cluster that were still running at the end. */
  readonly unfenced: number;
}

export interface LeaderChange {
  readonly atMs: number;
  readonly unit: number;
  /** The unit's new leader or candidate. 0 means that it has no leader. */
  readonly server: ServerId;
  readonly term: number;
}

export interface RunLogLine {
  readonly atMs: number;
  readonly server: ServerId;
  readonly level: 'info' | 'warn' | 'error';
  readonly text: string;
}
