// Applies retroactive rates to a credit line or an overdraft, by charging or refunding the difference
// in interest on each day's principal. The accruals of closed days stay as they are, so the
// difference goes straight to income.
import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { bookOnce } from '../basics/derived-id.ts';
import type { BankState } from '../institution/institution.ts';
import { interestOf, type PrincipalHistory, rounded } from '../interest/accrual.ts';
import { type Terms, withBackdated } from '../interest/terms.ts';
import { refundOf } from './charge.ts';
import { readCredit } from './credit.ts';
import type { Facility } from './facility.ts';
import { fundedRefund } from './funds.ts';
import type { Loan } from './loan.ts';
import { principalsSince } from './uncharged.ts';

/** The steps in which repricing a credit line differs from repricing an overdraft. */
interface Repricing {
  /** Reads the principal's history from the day `first` on. Null to leave a written-off debt as it is. */
  principalSince(first: Day): Promise<PrincipalHistory | null>;
  /** Returns whether to waive the additional interest of a higher rate. By default it is charged. */
  waivesIncrease?(): Promise<boolean>;
  /** Returns the transfers to send for a refund that `refundOf` has built. */
  refunding(refund: readonly NewTransfer[]): Promise<NewTransfer[]>;
}

/** Applies backdated rates to a credit line. Returns whether this call booked anything. */
export function repriceLine(loan: Loan, present: BankState): Promise<boolean> {
  return reprice(loan, present, {
    async principalSince(first) {
      if ((await readCredit(loan)).claim !== null) return null;
      return (await principalsSince([loan], [first], present.today))[0]!;
    },
    refunding: (refund) => fundedRefund(loan, refund),
  });
}

/**
 * Books the difference in interest for each retroactively entered rate of a facility's product,
 * exactly once. Returns whether this call booked any.
 */
export async function reprice(
  loan: Facility,
  present: BankState,
  steps: Repricing,
): Promise<boolean> {
  const { terms, backdated } = present;
  const { product, firstDay } = loan.contract;
  let isNew = false;
  for (const [i, rate] of backdated.entries()) {
    if (rate.product !== product || rate.to <= firstDay) continue;
    const principal = await steps.principalSince(Math.max(rate.from, firstDay));
    if (principal === null) break;
    const [was, is] = [i, i + 1].map((count) =>
      withBackdated(terms, backdated.slice(0, count), product),
    );
    const [charge, ...refund] = transfersOfRepricing(loan, was!, is!, principal, present);
    const isWaived = charge!.amount > 0n && (await steps.waivesIncrease?.());
    const first = isWaived ? { ...charge!, amount: 0n, userData128: 0n } : charge!;
    const others = await steps.refunding(refund);
    const account = loan.account('interestDue');
    // Stored ids derive from this name, so it must never change.
    const once = {
      day: rate.from,
      name: `the backdated rate ${i + 1} of account ${account}`,
      account,
    };
    isNew = (await bookOnce(loan.institution, once, first, others)) === 'created' || isNew;
  }
  return isNew;
}

/**
 * Returns the transfers that charge or refund a facility's difference in interest between the
 * old terms `was` and the new terms `is`. The first stores the signed difference in `userData128`.
 * A refund is credited to the current account, and pays any due interest.
 */
export function transfersOfRepricing(
  loan: Facility,
  was: readonly Terms[],
  is: readonly Terms[],
  principal: PrincipalHistory,
  { today }: Pick<BankState, 'today'>,
): NewTransfer[] {
  const { contract, institution } = loan;
  const cost = (terms: readonly Terms[]) =>
    interestOf(terms, contract, principal, contract.firstDay, today);
  const { amount } = rounded(cost(is) - cost(was), 'even');
  const [due, income] = [loan.account('interestDue'), institution.own('interestIncome')];
  const charge = loan.transfer(TransferCode.repriced, due, income, amount < 0n ? 0n : amount);
  const refund = amount < 0n ? refundOf(loan, income, -amount) : [];
  return [{ ...charge, userData128: BigInt.asUintN(128, amount) }, ...refund];
}
