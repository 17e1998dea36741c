import type { RunningLoad } from '../load/load.ts';
import type { TrialBalances } from '../load/trial-balances.ts';
import type { World } from '../world/world.ts';
import type { RunTiming } from './booking-times.ts';
import type { CheckedCluster } from './cluster-view.ts';
import type { SafetyWatch } from './watch.ts';

/**
 * A finished simulated run, as the checkers see it: the load has ended, the faults are healed and
 * the cluster has recovered.
 */
export interface CheckedRun extends CheckedHistory {
  readonly world: World;
  readonly load: RunningLoad;
  /** The observer that has seen all of the run's messages and applied entries. */
  readonly watch: SafetyWatch;
  readonly balances: TrialBalances;
  /** Whether no faults were injected in the run. */
  readonly isFaultFree: boolean;
  /** Whether all planned faults are operator commands, so that nothing was made to fail. */
  readonly hasOnlyCommands?: boolean;
  /** One unit number for each time that a unit lost or gained a leader since the load began. */
  readonly leaderChanges: readonly number[];
}

/**
 * What the checks of the final books need: the replicas, and the requests that were sent. A run of
 * real processes can supply it too.
 */
export interface CheckedBooks {
  readonly world: CheckedCluster;
  readonly load: Pick<RunningLoad, 'requests' | 'accounts' | 'wire'>;
}

/**
 * What the linearizability checks need: the replicas' final databases, all requests and read
 * results, and when transfers were booked.
 */
export interface CheckedHistory extends CheckedBooks {
  readonly load: CheckedBooks['load'] & Pick<RunningLoad, 'readResults'>;
  readonly timing: RunTiming;
}

/** Checks one invariant after a run. */
export interface Checker<Run = CheckedRun> {
  readonly name: string;
  /**
   * Whether the run has anything that this checker can test. If not, the check is skipped. The
   * default is true.
   */
  readonly appliesTo?: (run: Run) => boolean;
  readonly check: (run: Run) => CheckResult;
}

export interface CheckResult {
  readonly findings: readonly Finding[];
  /** Number of items examined. A check that examined nothing has proved nothing. */
  readonly checked: number;
  /**
   * Evidence that no acknowledged transfer was lost. Set only by the checker that looks them up.
   */
  readonly acknowledged?: AcknowledgedProof;
}

/**
 * Maximum findings listed per check. One is enough to fail the run, and the first few of thousands
 * say as much as all.
 */
const FINDINGS_MAX = 20;

/**
 * Builds the result of the check named `check`, with a finding for each of the first messages in
 * `wrong`.
 */
export function checkResult(check: string, checked: number, wrong: readonly string[]): CheckResult {
  const findings = wrong.slice(0, FINDINGS_MAX).map((text) => ({ check, text }));
  if (wrong.length > FINDINGS_MAX) {
    findings.push({ check, text: `and ${wrong.length - FINDINGS_MAX} more` });
  }
  return { findings, checked };
}

/** A violation that a check has found. */
export interface Finding {
  /** Name of the check, such as `acknowledged transfers kept`. */
  readonly check: string;
  readonly text: string;
}

/**
 * Evidence that no acknowledged transfer was lost: how many were acknowledged, and how many of them
 * were found by id in the books of every replica.
 */
export interface AcknowledgedProof {
  readonly acknowledged: number;
  readonly found: number;
  /** Id and location of each transfer that is missing or stored with other content, up to 100. */
  readonly lost: readonly string[];
}

/**
 * Totals over all accounts of one ledger in one unit, including its clearing accounts, in minor
 * units. No money was lost or created if debits equal credits.
 */
export interface MoneyProof {
  readonly ledger: number;
  readonly unit: number;
  readonly debitsPosted: bigint;
  readonly creditsPosted: bigint;
  readonly debitsPending: bigint;
  readonly creditsPending: bigint;
}
