import type { ServerId } from '../../consensus/types.ts';
import type { AcknowledgedProof, Finding, MoneyProof } from '../check/checker.ts';
import type { RequestLog } from '../load/request-log.ts';
import type { FaultSeen, Plan } from '../plan/plan.ts';

/**
 * Metrics, verdict and report follow from this alone, of a simulated and of a live run. Times are
 * milliseconds from the start of the load.
 */
export interface RunRecord {
  readonly mode: 'simulated' | 'live';
  readonly plan: Plan;
  /** Equal simulated runs have equal hashes. A live run has none. */
  readonly runHash: string | null;
  /** The load ends first, and the run once it is healed, settled and checked. */
  readonly loadEndedMs: number;
  readonly endedMs: number;
  readonly servers: readonly { readonly id: ServerId; readonly zone: string }[];
  readonly requests: RequestLog;
  /**
   * Changes ascend by time, for units from 1 on. Who leads at the start is there with a time of 0
   * or less.
   */
  readonly leaders: readonly LeaderChange[];
  /**
   * Servers that asked for votes show how others found out that a leader was gone. Only the first
   * ones are kept.
   */
  readonly candidacies: readonly LeaderChange[];
  readonly faults: readonly FaultSeen[];
  /** Only the first warnings and errors that servers have logged are kept. */
  readonly log: readonly LogLine[];
  /** An empty list means that all is well. */
  readonly findings: readonly Finding[];
  /** A check that was never made stands here with 0, for it has proved nothing. */
  readonly checksMade: Readonly<Record<string, number>>;
  /** Each rare path stands here with the number of times that it was taken. */
  readonly coverage: Readonly<Record<string, number>>;
  readonly acknowledged: AcknowledgedProof;
  readonly money: readonly MoneyProof[];
  /** Only a plan with a promotion or an arbiter has this. */
  readonly cities?: CitiesSeen | undefined;
}

/** What a promotion has cost. All counts are 0 if there was none. */
export interface CitiesSeen {
  /** The successor was started at this time. Null means never. */
  readonly promotedMs: number | null;
  /** The code of the error with which the promotion was refused. */
  readonly refusal: string | null;
  /** The former cluster acknowledged so many transfers that the successor did not keep. */
  readonly lost: number;
  /** The time from the answer to the first of these until the former cluster's last booking. */
  readonly rpoMs: number;
  /** Programs sent so many requests again because of `resendFrom`. */
  readonly sentAgain: number;
  /** So many of the lost transfers were not booked when they were sent again. */
  readonly refusedAgain: number;
  /** The former cluster acknowledged lost transfers for so long after the successor's start. */
  readonly twoBanksMs: number;
  /** So many former servers still ran at the end. */
  readonly unfenced: number;
}

export interface LeaderChange {
  readonly atMs: number;
  readonly unit: number;
  /** Server 0 means that nobody serves. */
  readonly server: ServerId;
  readonly term: number;
}

export interface LogLine {
  readonly atMs: number;
  readonly server: ServerId;
  readonly level: 'info' | 'warn' | 'error';
  readonly text: string;
}
