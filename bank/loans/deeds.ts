import type { AccountTransfer } from '../../client/index.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import type { LoanEvent } from '../interest/as-if.ts';
import { isCorrection, type Loan, movementOf } from './loan.ts';

export interface Deed extends LoanEvent {
  /** Another program has changed the principal, and not the credit that is left. */
  readonly isForeign?: boolean;
  /** Repayments and corrections have this. */
  readonly orderId?: bigint;
}

const OFFERS: readonly number[] = [
  TransferCode.repayment,
  TransferCode.backdatedDraw,
  TransferCode.backdatedRepayment,
];

/**
 * Reads what the borrower has done, without the repayments that were reversed. Earlier corrections
 * count at the end of their days.
 */
export async function deedsOf(loan: Loan, today: Day): Promise<Deed[]> {
  const { client, diary } = loan.institution;
  const read = (account: 'principal' | 'feesDue' | 'interestDue' | 'current', code?: number) =>
    Array.fromAsync(client.statement(loan.account(account), code === undefined ? {} : { code }));
  const { fee, reversal, waived, repriced } = TransferCode;
  const isServiced = loan.institution.version >= 2;
  const [reversals, ...others] = await Promise.all([
    read('current', reversal + offsetOf(loan)),
    read('principal'),
    read('feesDue', fee),
    ...(isServiced
      ? [read('feesDue', waived), read('interestDue', waived), read('interestDue', repriced)]
      : []),
    ...OFFERS.map((code) => read('current', code + offsetOf(loan))),
  ]);
  const reversed = new Set(
    reversals
      .filter((row) => row.debitAccountId === loan.institution.own('cash') && row.amount === 0n)
      .map(({ userData128 }) => userData128),
  );
  const deeds: Deed[] = [];
  for (const row of others.flat().sort((a, b) => Number(a.bookedTimestamp - b.bookedTimestamp))) {
    const day = await diary.dayOf(loan.unit, row.bookedTimestamp, loan.contract.firstDay, today);
    const deed = deedOf(loan, row, day);
    if (deed !== null && !(deed.kind === 'repayment' && reversed.has(row.id))) deeds.push(deed);
  }
  return deeds;
}

/** Other programs may use the bank's codes, so the accounts of a transfer must fit too. */
export function deedOf(loan: Loan, row: AccountTransfer, day: Day): Deed | null {
  const { code, debitAccountId, creditAccountId, amount, userData32, userData128 } = row;
  if ([debitAccountId, creditAccountId].includes(loan.account('principal'))) {
    // Payments and corrections follow from the offers below.
    const isPayment = code === TransferCode.payment && debitAccountId === loan.account('current');
    // A line takes corrections only once its write-off is undone.
    const isLoss =
      code === TransferCode.loss &&
      [debitAccountId, creditAccountId].includes(loan.institution.own('losses'));
    if (isPayment || isLoss || isCorrection(loan, row)) return null;
    const isForeign = code !== TransferCode.draw || creditAccountId !== loan.account('current');
    return { day, kind: 'draw', amount: movementOf(loan, row, day).amount, isForeign };
  }
  if (code === TransferCode.fee)
    return debitAccountId === loan.account('feesDue') ? { day, kind: 'fee', amount } : null;
  if (code === TransferCode.waived)
    return {
      day,
      kind: creditAccountId === loan.account('feesDue') ? 'fee' : 'interest',
      amount: -amount,
    };
  if (code === TransferCode.repriced)
    return { day, kind: 'interest', amount: BigInt.asIntN(128, userData128) };
  const kind = code - offsetOf(loan);
  const isOffer =
    OFFERS.includes(kind) &&
    (loan.number === 0 || row.userData64 === BigInt(loan.number)) &&
    debitAccountId === loan.institution.own('cash') &&
    (amount === 0n || amount === userData128);
  if (!isOffer) return null;
  // The day that a correction names may be a first day that was corrected since.
  const named = Math.min(Math.max(userData32, loan.contract.firstDay), day);
  return {
    day: kind === TransferCode.repayment ? day : named,
    kind: kind === TransferCode.backdatedDraw ? 'draw' : 'repayment',
    amount: userData128,
    orderId: row.id,
  };
}

export function offsetOf({ number }: Loan): number {
  return number === 0 ? 0 : NUMBERED_CODES;
}
