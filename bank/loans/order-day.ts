import { formatId, type Transfer } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { Loan } from './loan.ts';

/**
 * Returns the business day on which the command (order) with this id, such as a repayment, was
 * booked on the loan. Throws `bad_input` if there is none.
 */
export async function dayOfOrder(loan: Loan, id: bigint): Promise<Day> {
  const first = (await findOrder(loan, id)) ?? (await searchOrder(loan, id));
  if (first !== undefined) return dayOfBooking(loan.institution, loan.unit, first.timestamp);
  throw new BankError('bad_input', `id: the loan has no order ${formatId(id)}`);
}

/** Returns the business day on which the loan's accounts were created. */
export async function dayOfOpening(loan: Loan): Promise<Day> {
  const [principal] = await loan.institution.client.lookupAccounts([loan.account('principal')]);
  return dayOfBooking(loan.institution, loan.unit, principal!.timestamp);
}

/**
 * Finds the first transfer of a command on the loan by looking up the command's id, which is fast
 * for a recent one.
 */
async function findOrder(loan: Loan, id: bigint): Promise<Transfer | undefined> {
  const [found] = await loan.institution.client.lookupTransfers([id]);
  if (found === undefined) return undefined;
  const sides = [found.debitAccountId, found.creditAccountId];
  return accountsOf(loan).some((one) => sides.includes(one)) ? found : searchOrder(loan, id);
}

/**
 * Finds the transfer with this id by scanning the loan's statements. A fallback for the lookup by
 * id, which may return another unit's transfer with the same id.
 */
async function searchOrder(loan: Loan, id: bigint): Promise<Transfer | undefined> {
  for (const account of accountsOf(loan))
    for await (const row of loan.institution.client.statement(account, { reversed: true }))
      if (row.id === id) return row;
  return undefined;
}

/**
 * Returns the loan's accounts on which the first transfer of a command, such as a draw, repayment
 * or fee, can be booked.
 */
function accountsOf(loan: Loan): bigint[] {
  return [loan.account('undrawn'), loan.account('current'), loan.account('feesDue')];
}
