import { crc32 } from 'node:zlib';
import { formatId, type NewTransfer, TransferFlag } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { needVersion, needVersion2 } from '../institution/version.ts';
import { DEBTS } from '../interest/terms.ts';
import { type BookingDraft, bookDraft, type LineState } from './draft.ts';
import { receiptOf } from './draw.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import type { AmountReceipt } from './order.ts';
import { dataRecord, type OrderNote } from './order.ts';

export interface Waiver {
  readonly id: bigint;
  /** The debt to waive. Late fees and penalty interest count as fees. */
  readonly debt: 'fees' | 'interest';
  /**
   * Amount in minor units. Give either it or `all`. A waiver with neither also waives all, but that
   * form is deprecated.
   */
  readonly amount?: bigint | undefined;
  readonly all?: boolean | undefined;
  /**
   * Limits the waiver or refund to the fee with this name, as an instalment loan's schedule lists
   * it.
   */
  readonly fee?: string | undefined;
  /**
   * Remittance information whose text is the lender's reason for the waiver or refund. The text is
   * required.
   */
  readonly note: OrderNote;
}

/**
 * A command that refunds a loan's paid fees to the borrower's current account. It needs `amount` or
 * `all`.
 */
export type FeeRefund = Omit<Waiver, 'debt'>;

/** The income account that waiving each debt reduces. */
export const INCOME_OF_DEBT = { fees: 'feeIncome', interest: 'interestIncome' } as const;

export function headOfWaiver(loan: Loan, { id, debt, amount = 0n, fee }: Waiver): NewTransfer {
  const head = dataRecord(loan, TransferCode.waiver, id, amount);
  return { ...head, userData32: DEBTS.indexOf(debt), userData64: BigInt(crc32(fee ?? '')) };
}

/**
 * Returns the first transfer (head) of a fee refund, which has the caller's id for idempotency. It
 * also carries the remittance information, because the refund's reason is read from this transfer.
 */
export function headOfRefund(loan: Loan, refund: FeeRefund): NewTransfer {
  const head = headOfWaiver(loan, { ...refund, debt: 'fees' });
  return { ...head, code: TransferCode.feeRefund, note: refund.note };
}

/**
 * Returns a fee refund's transfers: the money goes back to the current account, and the fee, now
 * owed again, is waived.
 */
export function refundTransfers(loan: Loan, amount: bigint): NewTransfer[] {
  const [fees, current] = [loan.account('feesDue'), loan.account('current')];
  const refunded = loan.transfer(TransferCode.feeRefunded, fees, current, amount);
  return [refunded, waivedTransfer(loan, 'fees', amount)];
}

/**
 * Returns the amount of fees to refund, or the error `more_than_paid`. `paid` is how much of the
 * fees is paid and not yet refunded.
 */
export function amountToRefund(
  loan: Loan,
  { amount }: FeeRefund,
  paid: bigint,
): bigint | BankError {
  if (paid > 0n && (amount ?? paid) <= paid) return amount ?? paid;
  return new BankError(
    'more_than_paid',
    `amount: ${loan.institution.amountText(paid)} of these fees are paid and not refunded; refund at most that amount, and waive fees that are still owed`,
  );
}

export function waivedTransfer(loan: Loan, debt: Waiver['debt'], amount: bigint): NewTransfer {
  const income = loan.institution.own(INCOME_OF_DEBT[debt]);
  return loan.transfer(TransferCode.waived, income, loan.account(ACCOUNT_OF_DEBT[debt]), amount);
}

/** Returns the amount to waive, or a refusal if it exceeds `owed` or nothing is owed. */
export function amountToWaive(
  loan: Loan,
  { debt, amount }: Waiver,
  owed: bigint,
): bigint | BankError {
  if (owed === 0n)
    return new BankError(
      'nothing_owed',
      `${debt}: borrower ${formatId(loan.party)} owes none on loan ${loan.number}, so there is nothing to waive`,
    );
  if ((amount ?? owed) <= owed) return amount ?? owed;
  return new BankError(
    'more_than_owed',
    `amount: more than the ${loan.institution.amountText(owed)} of ${debt} that are owed; waive less, or all`,
  );
}

/** Waives fees or interest on a credit line, after charging the interest of all closed days. */
export async function waiveOnLine(loan: Loan, waiver: Waiver): Promise<AmountReceipt> {
  const { institution } = loan;
  const { id, debt, note } = waiver;
  const sequel = async ({ owed }: LineState) => {
    const amount = amountToWaive(loan, waiver, owed[debt]);
    if (amount instanceof BankError) return amount;
    await needVersion2(institution);
    return [{ ...waivedTransfer(loan, debt, amount), userData128: id }];
  };
  return bookRelief(loan, debt, {
    what: 'the waiver',
    head: headOfWaiver(loan, waiver),
    note,
    build: sequel,
  });
}

/**
 * Refunds paid fees of a credit line. Unlike an instalment loan, a credit line tracks its fees as
 * one sum, so no single fee can be named.
 */
export function refundOnLine(loan: Loan, refund: FeeRefund): Promise<AmountReceipt> {
  const { institution } = loan;
  const sequel = async () => {
    const payers = [loan.account('current'), institution.own('corrections')];
    let paid = 0n;
    for await (const row of institution.client.statement(loan.account('feesDue'))) {
      if ((row.flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) !== 0) continue;
      if (payers.includes(row.debitAccountId)) paid += row.amount;
      if (payers.includes(row.creditAccountId)) paid -= row.amount;
    }
    const amount = amountToRefund(loan, refund, paid < 0n ? 0n : paid);
    if (amount instanceof BankError) return amount;
    await needVersion(institution, 3);
    return refundTransfers(loan, amount).map((one) => ({ ...one, userData128: refund.id }));
  };
  const head = headOfRefund(loan, refund);
  return bookRelief(loan, 'fees', { what: 'the refund', head, note: refund.note, build: sequel });
}

/** Books a waiver or refund on a credit line, and reads back the amount that it has waived. */
async function bookRelief(
  loan: Loan,
  debt: Waiver['debt'],
  draft: BookingDraft,
): Promise<AmountReceipt> {
  const { institution } = loan;
  const booked = await bookDraft(loan, draft);
  const query = { code: TransferCode.waived, from: booked.timestamp };
  const waived = await findRow(
    institution.client,
    loan.account(ACCOUNT_OF_DEBT[debt]),
    query,
    (row) => row.userData128 === draft.head.id,
  );
  return { ...(await receiptOf(loan, booked, booked.today)), amount: waived!.amount };
}
