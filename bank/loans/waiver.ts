import { formatId, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { needVersion2 } from '../institution/version.ts';
import { DEBTS } from '../interest/terms.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import { type Basis, bookOffer } from './offer.ts';
import { type OrderNote, type Receipt, recordOf } from './order.ts';

export interface Waiver {
  readonly id: bigint;
  /** Late fees and penalty interest are among the fees. */
  readonly debt: 'fees' | 'interest';
  /** Without this, all that is owed of the debt is waived. */
  readonly amount?: bigint | undefined;
  /** Its text is the reason, and must be given. */
  readonly note: OrderNote;
}

/** What is waived lowers the income that it was. */
export const INCOME_OF_DEBT = { fees: 'feeIncome', interest: 'interestIncome' } as const;

export function headOfWaiver(loan: Loan, { id, debt, amount = 0n }: Waiver): NewTransfer {
  return { ...recordOf(loan, TransferCode.waiver, id, amount), userData32: DEBTS.indexOf(debt) };
}

export function waivedTransfer(loan: Loan, debt: Waiver['debt'], amount: bigint): NewTransfer {
  const income = loan.institution.own(INCOME_OF_DEBT[debt]);
  return loan.transfer(TransferCode.waived, income, loan.account(ACCOUNT_OF_DEBT[debt]), amount);
}

/** Gives the amount to waive, if so much is owed of the debt. */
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

/** Charges the interest of all closed days first. */
export async function waiveOnLine(
  loan: Loan,
  waiver: Waiver,
): Promise<Receipt & { readonly amount: bigint }> {
  const { institution } = loan;
  const { id, debt, note } = waiver;
  const sequel = async ({ owed }: Basis) => {
    const amount = amountToWaive(loan, waiver, owed[debt]);
    if (amount instanceof BankError) return amount;
    await needVersion2(institution);
    return [{ ...waivedTransfer(loan, debt, amount), userData128: id }];
  };
  const offer = { what: 'the waiver', head: headOfWaiver(loan, waiver), note, sequel };
  const { isNew, timestamp, today } = await bookOffer(loan, offer);
  const query = { code: TransferCode.waived, from: timestamp };
  const waived = await findRow(
    institution.client,
    loan.account(ACCOUNT_OF_DEBT[debt]),
    query,
    (row) => row.userData128 === id,
  );
  return {
    isNew,
    day: await dayOfBooking(institution, loan.unit, timestamp, today),
    amount: waived!.amount,
  };
}
