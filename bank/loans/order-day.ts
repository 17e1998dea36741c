import { formatId, type Transfer } from '../../client/index.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { Loan } from './loan.ts';

/** Gives the business day in which the order with this id was booked. */
export async function dayOfOrder(loan: Loan, id: bigint): Promise<Day> {
  const first = (await findOrder(loan, id)) ?? (await searchOrder(loan, id));
  if (first !== undefined) return dayOfBooking(loan.institution, loan.unit, first.timestamp);
  throw new BankError('bad_input', `id: the loan has no order ${formatId(id)}`);
}

/** Gives the business day in which the loan's accounts were created. */
export async function dayOfOpening(loan: Loan): Promise<Day> {
  const [principal] = await loan.institution.client.lookupAccounts([loan.account('principal')]);
  return dayOfBooking(loan.institution, loan.unit, principal!.timestamp);
}

/** Finds the transfer with which an order of this loan begins. It is quick for a new id. */
async function findOrder(loan: Loan, id: bigint): Promise<Transfer | undefined> {
  const [found] = await loan.institution.client.lookupTransfers([id]);
  if (found === undefined) return undefined;
  const sides = [found.debitAccountId, found.creditAccountId];
  return accountsOf(loan).some((one) => sides.includes(one)) ? found : searchOrder(loan, id);
}

/** Somebody in another unit may have used the same id, and a look-up gives only one of them. */
async function searchOrder(loan: Loan, id: bigint): Promise<Transfer | undefined> {
  for (const account of accountsOf(loan))
    for await (const row of loan.institution.client.statement(account, { reversed: true }))
      if (row.id === id) return row;
  return undefined;
}

/** Every order begins on one of these. */
function accountsOf(loan: Loan): bigint[] {
  return [loan.account('undrawn'), loan.account('current'), loan.account('feesDue')];
}
