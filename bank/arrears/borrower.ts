import { formatId } from '../../client/index.ts';
import { BankError } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';
import { termsOn } from '../interest/terms.ts';
import { claimIn } from '../loans/claim.ts';
import { loansOf } from '../loans/of-borrower.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { pastDueOf } from './past-due.ts';

/**
 * Returns an `in_arrears` error if the borrower may get no new credit of `product`, or else null.
 * `on` is the number of the loan to draw on, or `overdraft` for a higher limit. Credit is refused if
 * any loan or overdraft is more days past due than the product allows (`graceDays`), or is written
 * off and not recovered. There are 3 exceptions:
 * - A loan's own write-off is left to the order, which refuses it with `written_off`.
 * - An overdraft's own arrears don't bar a limit that `isRegularization`: one that agrees to what is
 *   already overdrawn, and gives no new money.
 * - If the product has no `graceDays`, a draw on loan number 0 ignores that loan's own arrears. So
 *   a bank that has only such loans (version 0) needs no read.
 */
export async function refusalOfNewCredit(
  institution: Institution,
  party: bigint,
  product: number,
  on: number | 'overdraft',
  { isRegularization = false } = {},
): Promise<BankError | null> {
  if (institution.version === 0 && on === 0 && !institution.hasGraceDays(product)) return null;
  const [loans, present] = await Promise.all([loansOf(institution, party), institution.present()]);
  const overdraft =
    institution.version < 3 ? null : await Overdraft.find(institution, present, party);
  const { graceDays } = termsOn(present.terms, product, present.today) ?? {};
  const isExempt = on === 0 && graceDays === undefined;
  const debts = [
    ...loans.filter(({ number }) => !isExempt || number !== 0),
    ...(overdraft ? [overdraft] : []),
  ];
  if (debts.length === 0) return null;
  const [pastDue, claims] = await Promise.all([
    pastDueOf(debts, present),
    institution.client.lookupAccounts(debts.map((one) => one.account('writtenOff'))),
  ]);
  for (const [i, one] of debts.entries()) {
    const number = one instanceof Overdraft ? null : one.number;
    const days = number === null && isRegularization ? 0 : pastDue[i]!.days;
    const isLost = number !== on && (claimIn(one, claims) ?? 0n) > 0n;
    if (!isLost && days <= (graceDays ?? 0)) continue;
    const state = isLost ? 'written off' : `${days} ${days === 1 ? 'day' : 'days'} past due`;
    const [who, what] =
      on === 'overdraft'
        ? ['customer', "the limit can't rise"]
        : ['borrower', 'nothing can be drawn'];
    const debt = number === null ? 'the overdraft' : `loan ${number}`;
    const orElse =
      on === 'overdraft' && number === null && !isLost
        ? ', or set a limit of at most the overdrawn amount'
        : '';
    return new BankError(
      'in_arrears',
      `${who}: ${debt} of ${formatId(party)} is ${state}, so ${what}; have that paid first${orElse}`,
    );
  }
  return null;
}
