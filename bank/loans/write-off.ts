import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { needVersion2 } from '../institution/version.ts';
import { costOfDays, rounded } from '../interest/accrual.ts';
import { DEBTS, type Debt, roundingOn } from '../interest/terms.ts';
import {
  claimTransfer,
  closingOfClaim,
  nothingOwed,
  refusalToUndo,
  reopeningOfClaim,
  writtenOff,
} from './claim.ts';
import { creditTransfers } from './credit.ts';
import { chargeAtOnce, correctionOf } from './difference.ts';
import { bookDraft, type LineState } from './draft.ts';
import type { Facility } from './facility.ts';
import { limitsOf } from './limit.ts';
import { ACCOUNT_OF_DEBT, type Loan } from './loan.ts';
import { dataRecord, type Order, type Receipt } from './order.ts';

export type WriteOff = Omit<Order, 'amount'>;

export function headOfWriteOff(loan: Facility, id: bigint): NewTransfer {
  return dataRecord(loan, TransferCode.writeOff, id, 0n);
}

/**
 * Writes off a credit line: charges the interest of all closed days, moves all debts to losses, and
 * cancels the available credit. Release 0.4.0 books fees without the loan's optimistic lock, so one
 * can arrive afterwards. Calling this again adds it to the written-off debt.
 */
export async function writeOffLine(
  loan: Loan,
  { id, note }: WriteOff,
): Promise<Receipt & { timestamp: bigint }> {
  const { institution } = loan;
  const what = 'the write-off';
  const sequel = async ({ owed, credit }: LineState) => {
    const all = owed.fees + owed.interest + owed.principal;
    if (all === 0n) return credit.claim === null ? nothingOwed(loan) : writtenOff(loan, what);
    const losses = institution.own('losses');
    return [
      ...DEBTS.map((debt) =>
        loan.transfer(TransferCode.loss, losses, loan.account(ACCOUNT_OF_DEBT[debt]), owed[debt]),
      ).filter(({ amount }) => amount > 0n),
      ...(await reopeningOfClaim(loan)),
      claimTransfer(loan, all),
      ...creditTransfers(loan, credit, credit.overLimit - credit.undrawn),
    ];
  };
  const draft = {
    what,
    head: headOfWriteOff(loan, id),
    note,
    mayFollowWriteOff: true,
    build: sequel,
  };
  const { isNew, timestamp, today } = await bookDraft(loan, draft);
  return { isNew, timestamp, day: await dayOfBooking(institution, loan.unit, timestamp, today) };
}

/**
 * Undoes a credit line's write-off: restores its debts and limit, and charges the interest of the
 * days in between.
 */
export async function undoWriteOffOfLine(loan: Loan, { id, note }: WriteOff): Promise<Receipt> {
  const { institution } = loan;
  const sequel = async ({ credit, today, terms, exactUncharged }: LineState) => {
    const refusal = await refusalToUndo(loan, credit.claim);
    if (refusal !== null) return refusal;
    await needVersion2(institution);
    const losses = await Promise.all(DEBTS.map((debt) => lossOf(loan, debt)));
    const { amount: principal, timestamp } = losses.at(-1)!;

    const { limit } = (await limitsOf(loan, credit)).at(-1)!;
    const lostOn = await dayOfBooking(institution, loan.unit, timestamp, today);
    const exact = exactUncharged + principal * costOfDays(terms, loan.contract, lostOn, today - 1);
    const { amount: interest } = rounded(exact, roundingOn(terms, loan.contract.product, today));
    const debts = [
      ...losses.map(({ account, amount }) =>
        loan.transfer(TransferCode.loss, account, institution.own('losses'), amount),
      ),
      correctionOf(loan, loan.account('principal'), principal, lostOn),
      correctionOf(loan, loan.account('principal'), -principal, today),
    ];
    return [
      ...chargeAtOnce(loan, id, interest < 0n ? 0n : interest),
      ...debts.filter(({ amount }) => amount > 0n),
      claimTransfer(loan, -credit.claim!),
      closingOfClaim(loan),
      ...creditTransfers(loan, credit, limit - principal),
    ];
  };
  const head = dataRecord(loan, TransferCode.undo, id, 0n);
  const draft = { what: 'the undoing', head, note, mayFollowWriteOff: true, build: sequel };
  const { isNew, timestamp, today } = await bookDraft(loan, draft);
  return { isNew, day: await dayOfBooking(institution, loan.unit, timestamp, today) };
}

/**
 * Reads the net amount that is written off of one debt (fees, interest or principal), and the
 * timestamp of its last write-off.
 */
async function lossOf(
  loan: Loan,
  debt: Debt,
): Promise<Record<'account' | 'amount' | 'timestamp', bigint>> {
  const losses = loan.institution.own('losses');
  const loss = { account: loan.account(ACCOUNT_OF_DEBT[debt]), amount: 0n, timestamp: 0n };
  for await (const row of loan.institution.client.statement(loss.account, {
    code: TransferCode.loss,
  })) {
    if (row.creditAccountId === losses) loss.amount -= row.amount;
    if (row.debitAccountId === losses)
      [loss.amount, loss.timestamp] = [loss.amount + row.amount, row.timestamp];
  }
  return loss;
}
