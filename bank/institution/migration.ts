// Imports are booked against a code of their own. One that a product uses too would show deposits, interest
// or tax that nobody owns, and an import can't be undone.
import { blockAccount } from '../../client/index.ts';
import { OwnCode } from '../basics/chart.ts';
import { codesIn } from '../interest/deposit-product.ts';
import type { Terms } from '../interest/terms.ts';
import { refuse } from '../schedule/agreement.ts';
import { BANK_CHART, chartOf, isFixedCode } from './chart.ts';
import type { Institution } from './institution.ts';

/** Cash will do, as for a portfolio that was bought. */
export async function assertAgainst(institution: Institution, code: number): Promise<void> {
  const [chart, { terms }] = await Promise.all([chartOf(institution), institution.present()]);
  const todo = "add one for the migration to the chart with 'evenkeel bank open'";
  if (!['asset', 'liability', 'equity'].includes(chart.get(code)?.class ?? ''))
    refuse('against', `${code} is no code of an asset, a liability or equity; ${todo}`);
  const isBanks = isFixedCode(code) || chart.get(code) === BANK_CHART.get(code);
  if ((isBanks && code !== OwnCode.cash) || code === blockAccount(1).code)
    refuse('against', `${code} is one of the bank's own codes; ${todo}`);
  const user = terms.find((one) => codesIn([one]).some(([, used]) => used === code));
  if (user !== undefined)
    refuse('against', `${code} is a code of product ${user.product}; ${todo}`);
}

/** New terms may go on with a code that their product has had before. */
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
