import type { Day } from '../basics/dates.ts';
import type { Change } from './change.ts';
import type { Instalment } from './rows.ts';
import type { RuleDates } from './rule-versions.ts';

/**
 * An instalment loan's state on a due day on which nothing is unpaid or prepaid. With the
 * principal, it suffices to compute later instalments without replaying earlier events.
 */
export interface LoanCheckpoint {
  /** Size of the future instalments, except the last one and interest-only ones, in minor units. */
  readonly size: bigint;
  /**
   * Interest carried into the next instalment, in 1/`ExactInterest.unit` of a minor unit. 0 unless
   * the rounding is `carry`.
   */
  readonly carried: bigint;
}

/** The state, besides its principal, in which a running loan was imported from another system. */
export interface TakenOver {
  /** The day as of which the loan was imported. Earlier days cost no penalty interest. */
  readonly day: Day;
  /** The unpaid instalments, oldest first. Their principal is included in the loan's principal. */
  readonly arrears: readonly Omit<Instalment, 'paid'>[];
  readonly fees: bigint;
  /**
   * Wanted size of the next instalment, used if it fits the remaining debt. 0 to have it computed.
   */
  readonly size: bigint;
}

/**
 * Optional inputs of `Amortization`. Without them the loan starts at its payout, under the newest
 * rules.
 */
export interface StartOptions extends Partial<RuleDates> {
  /**
   * A saved state to resume from. The result can report and pay what is due, but must not be
   * prepaid or finished.
   */
  readonly checkpoint?: LoanCheckpoint | undefined;
  /**
   * New terms that were agreed in advance, ascending by day. Each is applied at the start of its
   * day.
   */
  readonly coming?: readonly Change[];
  readonly takenOver?: TakenOver | undefined;
}
