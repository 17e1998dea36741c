import type { Day } from '../basics/dates.ts';
import type { Change } from './change.ts';
import type { Instalment } from './rows.ts';
import type { RuleDates } from './rule-versions.ts';

/**
 * A snapshot of an instalment loan on a due day on which nothing is unpaid or prepaid. With the
 * principal, it suffices to compute later instalments without replaying earlier events.
 */
export interface LoanCheckpoint {
  /**
   * Size of the future instalments, except the last one and interest-only ones, in minor units, or
   * 0 if there are none. For an equal-principal loan it excludes interest.
   */
  readonly size: bigint;
  /**
   * Rounding remainder of interest that is added to the next instalment, in fixed-point fractions
   * of a minor unit. 0 unless the rounding mode is `carry`.
   */
  readonly carried: bigint;
}

/** The state, besides its principal, in which a running loan was imported from another system. */
export interface ImportedState {
  /** The day as of which the loan was imported. Earlier days cost no penalty interest. */
  readonly day: Day;
  /** The unpaid instalments, oldest first. Their principal is included in the loan's principal. */
  readonly arrears: readonly Omit<Instalment, 'paid'>[];
  readonly fees: bigint;
  /**
   * The instalment amount in the other system, which is kept if it fits the remaining debt. 0 to
   * have it computed.
   */
  readonly size: bigint;
  /**
   * The other system's accrued interest less what the loan's present principal and rate give for those
   * days, in fixed-point fractions of a minor unit.
   */
  readonly accrualOffset?: bigint;
}

/**
 * Options for starting the computation of an instalment loan. By default it starts at the payout,
 * under the newest version of the loan rules.
 */
export interface StartOptions extends Partial<RuleDates> {
  /**
   * A snapshot to resume from, instead of the payout. The resumed loan can report and pay what is
   * due, but must not take prepayments or be projected to its end.
   */
  readonly checkpoint?: LoanCheckpoint | undefined;
  /**
   * Changes of the loan's terms that were agreed in advance, ascending by day. Each is applied at
   * the start of its day.
   */
  readonly futureTerms?: readonly Change[];
  readonly imported?: ImportedState | undefined;
}
