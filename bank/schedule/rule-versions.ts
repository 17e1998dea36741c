// A loan is recomputed from its first day on every read, so each past day must keep the rules by
// which it was booked: version 1 (release 0.3.0), 2 (release 0.4.0), 3 (release 0.5.0) or 4.
import type { Day } from '../basics/dates.ts';

/**
 * The business days on which the bank switched to each version of its rules for computing loans.
 * Earlier days keep the older rules, so that recomputing a loan matches what was booked.
 */
export interface RuleDates {
  /**
   * First day on which loans are computed by version 2 of the rules (release 0.4.0). Infinity if
   * the bank has not switched yet.
   */
  readonly rulesV2From: Day;
  /**
   * First day on which loans are computed by version 3 of the rules, which changes late charges and
   * rescheduling. Infinity if the bank has not switched yet.
   */
  readonly rulesV3From: Day;
  /**
   * First day of version 4 of the rules, which changes prepayments and overdrafts. Infinity if the
   * bank has not switched yet.
   */
  readonly rulesV4From: Day;
}

/**
 * Feature flags for computing a loan on one day: one for each behaviour in which the versions of
 * the bank's loan rules differ.
 */
export interface DayRules {
  /**
   * Since version 2: instalments may rise by single minor units over time, if rounding equal ones
   * would make the last one far too large or small.
   */
  readonly instalmentsMayRise: boolean;
  /**
   * Since version 2: when an instalment falls due, prepaid money is rebalanced between it and later
   * ones, so that they are covered in order.
   */
  readonly prepaymentsMove: boolean;
  /**
   * Version 3: late charges are paid after the due instalments, not together with ordinary fees.
   */
  readonly lateChargesPaidLast: boolean;
  /**
   * Version 3: money that paid late charges is reallocated to an instalment that becomes overdue.
   */
  readonly lateChargesReclaimed: boolean;
  /**
   * Version 3: after a rescheduling, prepayments still cover the instalments that they covered,
   * unless the change lowers the instalment, or sets a new count where prepayments cover the last
   * instalments.
   */
  readonly newTermsKeepPrepayments: boolean;
  /** Version 3: a lower interest rate raises no instalment, except possibly the last. */
  readonly rateCutNeverRaises: boolean;
  /**
   * Version 4: money that has prepaid the last instalments is reallocated to an instalment that
   * becomes overdue.
   */
  readonly prepaymentsReclaimed: boolean;
  /**
   * The next day on which the rules for accrual change. A computation that advances over many days
   * must stop there and get new rules. Infinity if none.
   */
  readonly expiresOn: Day;
}

/**
 * Whether a replay has reached events of the current day that were booked under version 3 of the
 * loan rules. Needed because the bank switches versions in the middle of a day.
 */
export interface V3Bookings {
  /**
   * True once the replay has applied any event of this day that was booked under version 3 of the
   * loan rules.
   */
  hasEvent?: boolean;
  /**
   * True once the replay has applied a change of terms on this day that was booked, perhaps
   * backdated, under version 3 of the loan rules.
   */
  hasTerms?: boolean;
}

/**
 * Returns the rules for computing a loan on `day`, given the days on which the bank switched to
 * versions 2 to 4. No other code in this folder compares a day with those dates.
 * A switch happens in the middle of its day, so that day's payments may have been booked before it.
 * Rules for payments therefore begin on the next day, or for version 3 with the first event booked
 * under it.
 */
export function rulesOn(
  { rulesV2From, rulesV3From, rulesV4From }: RuleDates,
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
    prepaymentsReclaimed: day >= rulesV4From,
    expiresOn: [rulesV3From, rulesV4From].find((from) => from > day) ?? Number.POSITIVE_INFINITY,
  };
}

/**
 * Whether the institution has switched to loan rules version 3, so that new events are booked under
 * it.
 */
export function hasRulesV3({ rulesV3From }: RuleDates): boolean {
  return Number.isFinite(rulesV3From);
}
