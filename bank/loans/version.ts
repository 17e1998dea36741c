import type { Account, NewTransfer, TransferResult } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { derivedId, isDerivedFrom, type Once, sendOnce } from '../basics/derived-id.ts';
import { BusyError } from '../basics/error.ts';
import type { Loan } from './loan.ts';

// Optimistic concurrency: each order books the loan's next version. Repayments, corrections, reversals
// and changes of the limit are worked out from what they have read, and each changes what the others
// must book. So a chain has a transfer of 0 whose id follows from the version's number, and of two that
// have read the same state the ledger books only the first.

/** A chain is made anew this often if others change the loan between its read and its booking. */
const TRIES_MAX = 64;

/** The result of an attempt that must be repeated from its reads, because they are out of date. */
export const READ_AGAIN = null;

export interface Version {
  readonly number: number;
  /** The versions are booked on this account. */
  readonly undrawn: Account;
}

/** Gives the loan's next version. It must be read before all that the order rests on. */
export async function nextVersion(loan: Loan): Promise<Version> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const { client } = loan.institution;
  const account = loan.account('undrawn');
  for (let page = await client.accountTransfers(account, query); ; ) {
    // Another program may use the same code.
    const last = page.transfers.find(({ id }) => isDerivedFrom(id, loan.openedOn));
    if (last !== undefined || page.nextPageToken === null)
      return { number: (last?.userData32 ?? -1) + 1, undrawn: page.account };
    page = await client.accountTransfers(account, { ...query, pageToken: page.nextPageToken });
  }
}

export function markOf(loan: Loan, { number, undrawn }: Version): NewTransfer {
  const mark = loan.transfer(TransferCode.turn, loan.institution.own('granted'), undrawn.id, 0n);
  return { ...mark, userData32: number };
}

/** Sends a chain with the version's mark after its head. Gives null if another order has booked that version. */
export async function sendAsVersion(
  loan: Loan,
  version: Version,
  transfers: readonly NewTransfer[],
  mark = markOf(loan, version),
): Promise<readonly TransferResult[] | typeof READ_AGAIN> {
  const results = await sendMark(loan, version, transfers.toSpliced(1, 0, mark), 1);
  return results[1]!.status.startsWith('exists') ? READ_AGAIN : results.toSpliced(1, 1);
}

/** Sends a chain whose member `at` is the version's mark. */
export function sendMark(
  loan: Loan,
  version: Version,
  transfers: readonly NewTransfer[],
  at: number,
): Promise<readonly TransferResult[]> {
  return sendOnce(loan.institution, onceOf(loan, version), transfers, at);
}

/** The mark has this id, unless that is burnt or another's. */
export function firstIdOfVersion(loan: Loan, version: Version): bigint {
  const { day, name } = onceOf(loan, version);
  return derivedId(day, name, 0);
}

/** Stored ids derive from this name, so it must never change. */
function onceOf(loan: Loan, { number, undrawn: { id: account } }: Version): Once {
  return { day: loan.openedOn, name: `turn ${number} of account ${account}`, account };
}

/** Repeats an attempt for as long as it gives null, which says that others have changed the loan. */
export async function untilBooked<Result>(
  what: string,
  attempt: (isFirst: boolean) => Promise<Result | typeof READ_AGAIN>,
): Promise<Result> {
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const result = await attempt(tries === 0);
    if (result !== READ_AGAIN) return result;
  }
  throw new BusyError(`others kept changing the loan, so ${what} was not booked; ask again`);
}
