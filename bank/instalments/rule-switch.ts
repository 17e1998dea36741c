// An institution switches to a newer version of the loan rules only when that first matters,
// because the switch locks out programs of earlier releases.
import { isDeepStrictEqual } from 'node:util';
import {
  enterVersion,
  needVersion,
  needVersion2,
  switchToRulesV2,
  termsNeedV3,
} from '../institution/version.ts';
import { hasRulesV3, type RuleDates } from '../schedule/rule-versions.ts';
import type { NewLoanEvent } from './events.ts';
import { amortizationOn, amortizationWith, eventsWith, type LoanState } from './loan-state.ts';

/**
 * The minimum version of the bank's stored format that a command on a loan needs. The bank is
 * upgraded to it before the command is booked.
 */
export interface NeededVersions {
  /**
   * True if the bank's stored format must first be upgraded to version 2, which locks out programs
   * of release 0.3.0, because they would overlook this command.
   */
  readonly needsVersion2?: boolean;
  /**
   * True if the bank's stored format must first be upgraded to version 3, which locks out programs
   * of release 0.4.0, because they would overlook this command.
   */
  readonly needsVersion3?: boolean;
}

/**
 * Switches the bank to a newer version of its loan rules if the command (`order`) needs it, or it
 * changes the outcome of `event`. Returns true after a switch: `state` is then out of date, and
 * must be read again.
 */
export async function switchRules(state: LoanState, order: NeededVersions, event: NewLoanEvent) {
  const { institution } = state.history.loan;
  if (order.needsVersion3 && !hasRulesV3(state)) await needVersion(institution, 3);
  else if (order.needsVersion2 && institution.version < 2) await needVersion2(institution);
  else if (v2Matters(state, event)) await switchToRulesV2(institution);
  else if (await switchForPrepayments(state, event)) return true;
  else return v3Matters(state, event) && enterVersion(institution, 3);
  return true;
}

/**
 * Switches the bank to version 4 of its loan rules if the loan has prepaid its last instalments, or
 * will have after `event`, because only that version takes such money for an overdue instalment.
 * Returns true after a switch.
 */
export async function switchForPrepayments(
  state: LoanState,
  event?: NewLoanEvent,
): Promise<boolean> {
  const { loan, agreement } = state.history;
  if (Number.isFinite(state.rulesV4From) || agreement.early !== 'last') return false;
  const { schedule } = event ? amortizationWith(state, event) : amortizationOn(state, state.today);
  return schedule.prepaid.principal > 0n && enterVersion(loan.institution, 4);
}

/**
 * Whether the bank is still before version 2 of its loan rules, and switching to it would change
 * the loan's schedule after `event`.
 */
function v2Matters(state: LoanState, event: NewLoanEvent): boolean {
  if (Number.isFinite(state.rulesV2From)) return false;
  return changesSchedule(state, event, { rulesV2From: state.today });
}

/**
 * Whether the bank is still before version 3 of its loan rules (late charges, fee waivers,
 * rescheduling), and switching to it would affect the loan after `event`.
 */
function v3Matters(state: LoanState, event: NewLoanEvent): boolean {
  if (hasRulesV3(state)) return false;
  if (event.kind === 'waiver of fees' || event.shares || termsNeedV3(state)) return true;
  const hasNewTerms = eventsWith(state, event).some(({ change }) => change !== undefined);
  return hasNewTerms && changesSchedule(state, event, { rulesV3From: state.today });
}

function changesSchedule(state: LoanState, event: NewLoanEvent, dates: Partial<RuleDates>) {
  const switched = amortizationWith({ ...state, ...dates }, event);
  return !isDeepStrictEqual(switched.finish(), amortizationWith(state, event).finish());
}
