import type { NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { isDerivedFrom, sendOnce } from '../basics/derived-id.ts';
import { isWithinLimits, type Loan } from './loan.ts';

// Repayments and corrections are worked out from what they have read, and each changes what the
// other must book. So they take turns: a chain has a transfer of 0 whose id follows from the number
// of its turn, and of two that have read the same state the ledger books only the first.

/** Gives the number of the loan's next turn. It must be read before all that the order rests on. */
export async function nextTurn(loan: Loan): Promise<number> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const { client } = loan.institution;
  const account = loan.account('undrawn');
  for (let page = await client.accountTransfers(account, query); ; ) {
    // Another program may use the same code.
    const last = page.transfers.find(({ id }) => isDerivedFrom(id, loan.openedOn));
    if (last !== undefined) return last.userData32 + 1;
    if (page.nextPageToken === null) return 0;
    page = await client.accountTransfers(account, { ...query, pageToken: page.nextPageToken });
  }
}

/** Works as `Loan.book`, and gives false too if another order has had this turn. */
export async function bookInTurn(
  loan: Loan,
  what: string,
  turn: number,
  [first, ...others]: readonly NewTransfer[],
): Promise<boolean> {
  const { institution } = loan;
  const account = loan.account('undrawn');
  const mark = loan.transfer(TransferCode.turn, institution.own('granted'), account, 0n);
  const once = { day: loan.openedOn, name: `turn ${turn} of account ${account}`, account };
  const transfers = [first!, { ...mark, userData32: turn }, ...others];
  const results = await sendOnce(institution, once, transfers, 1);
  return !results[1]!.status.startsWith('exists') && isWithinLimits(what, first!.id, results);
}
