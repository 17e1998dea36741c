// Imports are booked against an account code reserved for them. If a product used that code too,
// reports would show deposits, interest or tax that nobody owns, and an import can't be undone.

import { blockAccount } from '../../client/index.ts';
import { OwnCode } from '../basics/chart.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { refuse } from '../basics/error.ts';
import { codesIn } from '../interest/deposit-product.ts';
import type { Terms } from '../interest/terms.ts';
import { isWithin } from '../schedule/agreement.ts';
import { BANK_CHART, chartOf, isFixedCode } from './chart.ts';
import type { BankState, Institution } from './institution.ts';

/**
 * Validates the contra account code for importing loans or deposits from another system. Throws
 * `bad_input` unless it is an asset, liability or equity code that no product uses. Of the built-in
 * codes only cash is allowed, as for a purchased portfolio.
 */
export async function assertAgainst(institution: Institution, code: number): Promise<void> {
  const [chart, { terms }] = await Promise.all([chartOf(institution), institution.present()]);
  const todo = "add one for the migration to the chart with 'evenkeel bank open'";
  if (!['asset', 'liability', 'equity'].includes(chart.get(code)?.class ?? ''))
    refuse('against', `${code} is not the code of an asset, a liability or equity; ${todo}`);
  const isBanks = isFixedCode(code) || chart.get(code) === BANK_CHART.get(code);
  if ((isBanks && code !== OwnCode.cash) || code === blockAccount(1).code)
    refuse('against', `${code} is one of the bank's own codes; ${todo}`);
  const user = terms.find((one) => codesIn([one]).some(([, used]) => used === code));
  if (user !== undefined)
    refuse('against', `${code} is a code of product ${user.product}; ${todo}`);
}

/**
 * Throws `bad_input` if new deposit terms name an account code that was the contra account for
 * imports from another system, unless a product already uses it. Reports would mix up their
 * balances.
 */
export async function assertNoneImported(
  institution: Institution,
  terms: readonly Terms[],
): Promise<void> {
  const used = codesIn((await institution.present()).terms).map(([, code]) => code);
  for (const [code, role] of new Map(codesIn(terms).map(([role, code]) => [code, role]))) {
    if (used.includes(code)) continue;
    const found = await institution.client.lookupAccounts([institution.coded('migration', code)]);
    if (found.length > 0)
      refuse(`codes.${role}`, `imports were booked against ${code}; take another code`);
  }
}

/**
 * Returns the bank's state as it was on `day`, for importing as of that day: `today` is `day`, and
 * later product terms are left out. Throws if that day is out of range.
 */
export function stateAsOf({ firstDay }: Institution, present: BankState, day: Day): BankState {
  if (!isWithin(day, firstDay, present.today))
    refuse(
      'as-of',
      `must be from ${formatDay(firstDay)} to the open day ${formatDay(present.today)}`,
    );
  if (day === present.today) return present;
  return { ...present, today: day, terms: present.terms.filter(({ from }) => from <= day) };
}
