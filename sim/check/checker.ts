import type { RunningLoad } from '../load/load.ts';
import type { TrialBalances } from '../load/trial-balances.ts';
import type { World } from '../world/world.ts';
import type { Copies } from './unit-copies.ts';
import type { Watch } from './watch.ts';

/** The load of a checked run has ended, and its world has healed and settled. */
export interface CheckedRun extends CheckedHistory {
  readonly world: World;
  readonly load: RunningLoad;
  /** The world was made with this watch. */
  readonly watch: Watch;
  readonly balances: TrialBalances;
  /** A calm run has no planned faults. */
  readonly isCalm: boolean;
  /** Nothing but orders of operators was planned. */
  readonly hasOnlyOrders?: boolean;
  /** Each unit stands here as often as it lost its leader or got one since the load began. */
  readonly moved: readonly number[];
}

/** A run of real processes leaves this part behind too. */
export interface CheckedBooks {
  readonly world: Copies;
  readonly load: Pick<RunningLoad, 'requests' | 'accounts' | 'wire'>;
}

/** With this part, too, the history of a run can be judged. */
export interface CheckedHistory extends CheckedBooks {
  readonly load: CheckedBooks['load'] & Pick<RunningLoad, 'readings'>;
  readonly timing: Timing;
}

/** Times are milliseconds from the start of the load. */
export interface Timing {
  /** No clock of a server was wrong. */
  readonly doClocksAgree: boolean;
  /** Guesses when a row was booked. Null means that it is older than the load. */
  bookedMs(unit: number, rowTimestamp: bigint): number | null;
}

/** Each checker looks for one kind of wrong. */
export interface Checker<Run = CheckedRun> {
  readonly name: string;
  /** Some loads can't show right from wrong. Then the check is not made. */
  appliesTo?(run: Run): boolean;
  check(run: Run): CheckResult;
}

export interface CheckResult {
  readonly findings: readonly Finding[];
  /** This many things were looked at. A check that was never made has proved nothing. */
  readonly made: number;
  /** Only the check that looks for acknowledged transfers gives this. */
  readonly acknowledged?: AcknowledgedProof;
}

/** One line a wrong is enough to fail, and of thousands the first ones tell as much. */
const FINDINGS_MAX = 20;

export function resultOf(check: string, made: number, wrong: readonly string[]): CheckResult {
  const findings = wrong.slice(0, FINDINGS_MAX).map((text) => ({ check, text }));
  if (wrong.length > FINDINGS_MAX) {
    findings.push({ check, text: `and ${wrong.length - FINDINGS_MAX} more` });
  }
  return { findings, made };
}

export interface Finding {
  /** A check has a name such as `acknowledged transfers kept`. */
  readonly check: string;
  readonly text: string;
}

/** No acknowledged transfer is lost if each was found by its id in the books of every replica. */
export interface AcknowledgedProof {
  readonly acknowledged: number;
  readonly found: number;
  /** At most 100 transfers are named that are missing, or stand with another content. */
  readonly lost: readonly string[];
}

/**
 * No cent was lost or made if these sums over all accounts, clearing accounts among them, are
 * equal. They are in minor units.
 */
export interface MoneyProof {
  readonly ledger: number;
  readonly unit: number;
  readonly debitsPosted: bigint;
  readonly creditsPosted: bigint;
  readonly debitsPending: bigint;
  readonly creditsPending: bigint;
}

/** One wrong is enough to fail, and a broken run may give one an entry, so only so many are kept. */
const WRONG_MAX = 100;

export function note(list: string[], text: string): void {
  if (list.length < WRONG_MAX) list.push(text);
}
