import type { Account, NewTransfer, TransferResult } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { derivedId, isDerivedFrom, type OnceKey, sendOnce } from '../basics/derived-id.ts';
import { BusyError } from '../basics/error.ts';
import type { Loan } from './loan.ts';

// Optimistic concurrency for loans. Most orders compute their transfers from what they have read,
// so a concurrent order would make them wrong. Each such chain therefore contains a version record:
// a transfer of 0 whose id derives from the loan's next version number. Of two chains that read the
// same state, the ledger books only the first.

/**
 * Maximum attempts to book an order while others keep changing the loan between its reads and its
 * booking.
 */
const TRIES_MAX = 64;

/**
 * Result of an attempt to book whose reads turned out to be out of date. `untilBooked` then makes
 * another attempt.
 */
export const READ_AGAIN = null;

/** The version number that a loan's next order must claim, for optimistic concurrency. */
export interface LoanVersion {
  readonly number: number;
  /**
   * The loan's account for undrawn credit, as it was read. The version records are booked on it.
   */
  readonly undrawn: Account;
}

/**
 * Reads the version number that the loan's next order must claim. Read it before all other state
 * that the order depends on.
 */
export async function nextVersion(loan: Loan): Promise<LoanVersion> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const { client } = loan.institution;
  const account = loan.account('undrawn');
  for (let page = await client.accountTransfers(account, query); ; ) {
    // Another program may use the same code, so check the derived id too.
    const last = page.transfers.find(({ id }) => isDerivedFrom(id, loan.openedOn));
    if (last !== undefined || page.nextPageToken === null)
      return { number: (last?.userData32 ?? -1) + 1, undrawn: page.account };
    page = await client.accountTransfers(account, { ...query, pageToken: page.nextPageToken });
  }
}

/**
 * Returns the version record: the transfer of 0 by which a chain claims the loan's next version.
 */
export function versionRecord(loan: Loan, { number, undrawn }: LoanVersion): NewTransfer {
  const record = loan.transfer(TransferCode.turn, loan.institution.own('granted'), undrawn.id, 0n);
  return { ...record, userData32: number };
}

/**
 * Sends an order's chain with the version record as its second transfer. Returns the other
 * transfers' results, or `READ_AGAIN` if another order claimed that version first.
 */
export async function sendAsVersion(
  loan: Loan,
  version: LoanVersion,
  transfers: readonly NewTransfer[],
  record = versionRecord(loan, version),
): Promise<readonly TransferResult[] | typeof READ_AGAIN> {
  const results = await sendRecord(loan, version, transfers.toSpliced(1, 0, record), 1);
  return results[1]!.status.startsWith('exists') ? READ_AGAIN : results.toSpliced(1, 1);
}

/**
 * Sends a chain whose transfer at index `at` is the loan's version record, and gives that record
 * its derived id.
 */
export function sendRecord(
  loan: Loan,
  version: LoanVersion,
  transfers: readonly NewTransfer[],
  at: number,
): Promise<readonly TransferResult[]> {
  return sendOnce(loan.institution, onceOf(loan, version), transfers, at);
}

/**
 * Returns the id that the loan's version record gets, unless that id has failed before or another
 * program has taken it.
 */
export function firstIdOfVersion(loan: Loan, version: LoanVersion): bigint {
  const { day, name } = onceOf(loan, version);
  return derivedId(day, name, 0);
}

/**
 * Returns what a version record's id derives from. Stored ids depend on the name, so never change
 * it.
 */
function onceOf(loan: Loan, { number, undrawn: { id: account } }: LoanVersion): OnceKey {
  return { day: loan.openedOn, name: `turn ${number} of account ${account}`, account };
}

/**
 * Repeats `attempt` while it returns `READ_AGAIN` (null) after a conflict. Throws `BusyError`,
 * naming `what`, after 64 attempts.
 */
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
