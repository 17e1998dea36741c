// A loan is recomputed from its first day on every read, so each past day must keep the rules by
// which it was booked: version 1 (release 0.3.0), version 2 (release 0.4.0) or version 3.
import type { Day } from '../basics/dates.ts';

/** The business days on which an institution switched to each version of the loan rules. */
export interface RuleDates {
  /** First day of loan rules version 2. Infinity if the institution has not switched yet. */
  readonly rulesV2From: Day;
  /** First day of loan rules version 3. Infinity if the institution has not switched yet. */
  readonly rulesV3From: Day;
}

/** The behaviours in which the versions of the loan rules differ, as they apply on one day. */
export interface DayRules {
  /**
   * Version 2: instalments may rise by single minor units, if equal ones would leave a bad last
   * one.
   */
  readonly instalmentsMayRise: boolean;
  /** Version 2: prepaid money moves between instalments, so that they are covered in order. */
  readonly prepaymentsMove: boolean;
  /**
   * Version 3: late charges are paid after the due instalments, not together with ordinary fees.
   */
  readonly lateChargesPaidLast: boolean;
  /**
   * Version 3: money that paid late charges is reallocated to an instalment that becomes overdue.
   */
  readonly lateChargesReclaimed: boolean;
  /** Version 3: after a rescheduling, prepayments still cover the instalments that they covered. */
  readonly newTermsKeepPrepayments: boolean;
  /** Version 3: a lower interest rate raises no instalment, except possibly the last. */
  readonly rateCutNeverRaises: boolean;
  /** A day before which interest accrual must stop and read the rules again. Infinity if none. */
  readonly rereadOn: Day;
}

/** Which of one day's loan events were booked after the institution's switch to rules version 3. */
export interface V3Bookings {
  /** True once any event of the day that was booked under version 3 has been applied. */
  hasEvent?: boolean;
  /** True once new terms that were booked under version 3, perhaps backdated, have been applied. */
  hasTerms?: boolean;
}

/**
 * Returns the loan rules that apply on `day`. No other code compares a day with the `RuleDates`.
 *
 * A switch happens during its day, so that day's payments may have been booked before it. Rules for
 * payments therefore begin on the next day, or for version 3 with the first event booked under it.
 */
export function rulesOn(
  { rulesV2From, rulesV3From }: RuleDates,
  day: Day,
  { hasEvent = false, hasTerms = false }: V3Bookings = {},
): DayRules {
  const isAfterV3Switch = day > rulesV3From || (day === rulesV3From && hasEvent);
  return {
    instalmentsMayRise: day >= rulesV2From,
    prepaymentsMove: day > rulesV2From,
    lateChargesPaidLast: isAfterV3Switch,
    lateChargesReclaimed: day >= rulesV3From,
    newTermsKeepPrepayments: isAfterV3Switch,
    rateCutNeverRaises: day >= rulesV3From || hasTerms,
    rereadOn: day < rulesV3From ? rulesV3From : Number.POSITIVE_INFINITY,
  };
}

/**
 * Whether the institution has switched to loan rules version 3, so that new events are booked under
 * it.
 */
export function hasRulesV3({ rulesV3From }: RuleDates): boolean {
  return Number.isFinite(rulesV3From);
}
