import type { NewTransfer } from '../../client/index.ts';
import { max } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { costOfDays, rounded } from '../interest/accrual.ts';
import type { LineReplay } from '../interest/line-replay.ts';
import { roundingOn, withBackdated } from '../interest/terms.ts';
import { creditTransfers } from './credit.ts';
import type { LineState } from './draft.ts';
import type { Loan } from './loan.ts';
import { transfersOfRepricing } from './reprice.ts';

/**
 * Returns the transfers that correct a credit line for a backdated booking or a reversal with the
 * value date `day`. `was` and `is` are the line's history recomputed without and with that change.
 * All transfers pass through a transit account, and the borrower's current account takes the net
 * amount.
 */
export function differenceOf(
  loan: Loan,
  { terms, backdated, today, owed, credit, exactUncharged }: LineState,
  { id, day: from }: { readonly id: bigint; readonly day: Day },
  was: LineReplay,
  is: LineReplay,
): NewTransfer[] {
  const { contract } = loan;
  const corrected = (accountId: bigint, amount: bigint, day = from) =>
    correctionOf(loan, accountId, amount, day);
  // Another program's transfers may have left less debt than the two replays assume.
  const gaps = is.principals.map((principal, i) => principal - was.principals[i]!);
  const principal = max(gaps.at(-1)!, -owed.principal);
  const deltas = gaps
    .with(-1, principal)
    .map((gap, i) => ({ amount: gap - (gaps[i - 1] ?? 0n), day: contract.firstDay + i }));
  const fees = max(was.paid.fees - is.paid.fees, -owed.fees);
  const exact = deltas.reduce(
    (sum, { amount, day }) => sum + amount * costOfDays(terms, contract, day, today - 1),
    exactUncharged,
  );
  const rounding = roundingOn(terms, contract.product, today);
  const charged = max(rounded(exact, rounding).amount, 0n);
  const interest = max(was.paid.interest - is.paid.interest, -owed.interest - charged);
  const transfers = [
    // Increases come first, so that the principal never goes below 0 within the chain.
    ...deltas
      .sort((a, b) => Number(b.amount > 0n) - Number(a.amount > 0n))
      .map(({ amount, day }) => corrected(loan.account('principal'), amount, day)),
    corrected(loan.account('feesDue'), fees),
    corrected(loan.account('interestDue'), interest),
    corrected(loan.account('current'), -(principal + fees + interest)),
    ...creditTransfers(loan, credit, -principal),
  ]
    .filter(({ amount }) => amount > 0n)
    .map((one) => ({ ...one, userData128: id }));
  // The daily accrual prices earlier days at the rates in force then, so retroactive rates need
  // their own correction.
  const movements = deltas.map(({ amount, day }) => ({ day: today, countsFrom: day, amount }));
  const rates = withBackdated(terms, backdated, contract.product);
  const repricing = transfersOfRepricing(loan, terms, rates, { opening: 0n, movements }, { today });
  const repriced = repricing[0]!.userData128 === 0n ? [] : repricing;
  return [...chargeAtOnce(loan, id, charged), ...transfers, ...repriced];
}

/**
 * Returns the transfers that charge `amount` of interest for past days immediately, as part of the
 * command `id`. The second, of 0, notes the amount on the principal account, where the next regular
 * interest charge finds and deducts it.
 */
export function chargeAtOnce(loan: Loan, id: bigint, amount: bigint): NewTransfer[] {
  if (amount === 0n) return [];
  const { institution } = loan;
  const code = TransferCode.backdatedCharge;
  const charge = loan.transfer(
    code,
    loan.account('interestDue'),
    institution.own('accrued'),
    amount,
  );
  const record = loan.transfer(code, loan.account('principal'), institution.own('corrections'), 0n);
  return [
    { ...charge, userData128: id },
    { ...record, userData128: amount },
  ];
}

/**
 * Returns the transfer that debits an account of the loan with a correction that counts from `day`.
 */
export function correctionOf(loan: Loan, accountId: bigint, amount: bigint, day: Day): NewTransfer {
  const contra = loan.institution.own('corrections');
  return { ...loan.transfer(TransferCode.correction, accountId, contra, amount), userData32: day };
}
