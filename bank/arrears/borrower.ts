import { formatId } from '../../client/index.ts';
import { BankError } from '../basics/error.ts';
import { termsOn } from '../interest/terms.ts';
import { claimIn } from '../loans/claim.ts';
import type { Loan } from '../loans/loan.ts';
import { loansOf } from '../loans/of-borrower.ts';
import { pastDueOf } from './past-due.ts';

/**
 * Returns an `in_arrears` error if the borrower may not draw on `loan`, or else null. A draw is
 * refused if any of the borrower's loans is more days past due than this loan's product allows
 * (`graceDays`), or another loan is written off and not recovered.
 * Exception: if the product has no `graceDays`, a draw on the borrower's loan number 0 ignores that
 * loan's own arrears. So a bank that has only such loans (version 0) needs no read.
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
