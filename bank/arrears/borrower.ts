import { formatId } from '../../client/index.ts';
import { BankError } from '../basics/error.ts';
import { termsOn } from '../interest/terms.ts';
import { claimIn } from '../loans/claim.ts';
import type { Loan } from '../loans/loan.ts';
import { loansOf } from '../loans/of-borrower.ts';
import { pastDueOf } from './past-due.ts';

/**
 * Gives `in_arrears` if a loan of the borrower is further behind than the product of this one allows,
 * or was written off and is not recovered. A credit line 0 under terms without `graceDays` is held back
 * only by other loans, and needs no call while the institution is not known to have any.
 */
export async function arrearsAgainst(loan: Loan): Promise<BankError | null> {
  const { institution, party, contract } = loan;
  if (institution.version === 0 && !institution.hasGraceDays(contract.product)) return null;
  const [all, present] = await Promise.all([loansOf(institution, party), institution.present()]);
  const { graceDays } = termsOn(present.terms, contract.product, present.today) ?? {};
  const isExempt = loan.number === 0 && graceDays === undefined;
  const loans = all.filter(({ number }) => !isExempt || number !== 0);
  if (loans.length === 0) return null;
  const [pastDue, claims] = await Promise.all([
    pastDueOf(loans, present),
    institution.client.lookupAccounts(loans.map((one) => one.account('writtenOff'))),
  ]);
  for (const [i, one] of loans.entries()) {
    const { days } = pastDue[i]!;
    const isLost = one.number !== loan.number && (claimIn(one, claims) ?? 0n) > 0n;
    if (!isLost && days <= (graceDays ?? 0)) continue;
    const state = isLost ? 'written off' : `${days} ${days === 1 ? 'day' : 'days'} past due`;
    return new BankError(
      'in_arrears',
      `borrower: loan ${one.number} of ${formatId(party)} is ${state}, so nothing can be drawn; have that paid first`,
    );
  }
  return null;
}
