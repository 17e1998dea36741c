// A credit line's share of a backdated rate is the difference in interest on its principal as it stood
// on each day. The totals of closed days stay, so the difference goes straight to the income.
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { bookOnce } from '../basics/derived-id.ts';
import type { Present } from '../institution/institution.ts';
import { interestOf, type Principal, rounded } from '../interest/accrual.ts';
import { type Terms, withBackdated } from '../interest/terms.ts';
import { readCredit } from './credit.ts';
import { fundedRefund } from './funds.ts';
import type { Loan } from './loan.ts';
import { principalsSince } from './uncharged.ts';

/** Books each backdated rate of the line's product once. Gives true if this call has booked one. */
export async function repriceLine(loan: Loan, present: Present): Promise<boolean> {
  const { terms, backdated, today } = present;
  const { product, firstDay } = loan.contract;
  let isNew = false;
  for (const [i, rate] of backdated.entries()) {
    if (rate.product !== product || rate.to <= firstDay) continue;
    if ((await readCredit(loan)).claim !== null) break;
    const [principal] = await principalsSince([loan], [Math.max(rate.from, firstDay)], today);
    const [was, is] = [i, i + 1].map((count) =>
      withBackdated(terms, backdated.slice(0, count), product),
    );
    const [first, ...refund] = transfersOfRepricing(loan, was!, is!, principal!, present);
    const others = await fundedRefund(loan, refund);
    const account = loan.account('interestDue');
    const once = {
      day: rate.from,
      name: `the backdated rate ${i + 1} of account ${account}`,
      account,
    };
    isNew = (await bookOnce(loan.institution, once, first!, others)) === 'created' || isNew;
  }
  return isNew;
}

/**
 * The first transfer has the difference in `userData128`, in two's complement. What was charged too
 * much goes to the current account, and pays the interest that is due.
 */
export function transfersOfRepricing(
  loan: Loan,
  was: readonly Terms[],
  is: readonly Terms[],
  principal: Principal,
  { today }: Pick<Present, 'today'>,
): NewTransfer[] {
  const { contract, institution } = loan;
  const cost = (terms: readonly Terms[]) =>
    interestOf(terms, contract, principal, contract.firstDay, today);
  const { amount } = rounded(cost(is) - cost(was), 'even');
  const [due, current, income] = [
    loan.account('interestDue'),
    loan.account('current'),
    institution.own('interestIncome'),
  ];
  const charge = loan.transfer(TransferCode.repriced, due, income, amount < 0n ? 0n : amount);
  const refund = [
    loan.transfer(TransferCode.refund, income, current, -amount),
    {
      ...loan.transfer(TransferCode.payment, current, due, -amount),
      flags: TransferFlag.balancingCredit,
    },
  ];
  return [{ ...charge, userData128: BigInt.asUintN(128, amount) }, ...(amount < 0n ? refund : [])];
}
