import type { Account, NewTransfer, TransferResult } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { derivedId, isDerivedFrom, type OnceKey, sendOnce } from '../basics/derived-id.ts';
import { BusyError } from '../basics/error.ts';
import type { Facility } from './facility.ts';

// Optimistic concurrency for loans. Most commands compute their transfers from what they have read,
// so a concurrent command would make them wrong. Their atomic chain therefore contains a version
// record: a transfer of 0 whose id derives from the loan's next version number. Of two chains that
// read the same state, the ledger books only the first.

/**
 * Maximum attempts to book a command on a loan while others keep changing the loan (optimistic
 * concurrency).
 */
const TRIES_MAX = 64;

/**
 * Returned by an attempt to book on a loan whose reads turned out to be out of date. It asks the
 * retry loop for another attempt.
 */
export const READ_AGAIN = null;

/** The version number that the next command on a loan must take, for optimistic concurrency. */
export interface LoanVersion {
  readonly number: number;
  /**
   * The loan's account for undrawn credit, as read with the version. Each version is taken by a
   * transfer of 0 on this account.
   */
  readonly undrawn: Account;
}

/**
 * Reads the version number that the next command on the loan must take (optimistic concurrency).
 * Read it before all other state that the command depends on.
 */
export async function nextVersion(loan: Facility): Promise<LoanVersion> {
  const query = { code: TransferCode.turn, reversed: true, limit: 1 };
  const { client } = loan.institution;
  const account = loan.account('undrawn');
  for (let page = await client.accountTransfers(account, query); ;) {
    // Another program may use the same transfer code, so also check that the id has the bank's
    // form.
    const last = page.transfers.find(({ id }) => isDerivedFrom(id, loan.openedOn));
    if (last !== undefined || page.nextPageToken === null)
      return { number: (last?.userData32 ?? -1) + 1, undrawn: page.account };
    page = await client.accountTransfers(account, { ...query, pageToken: page.nextPageToken });
  }
}

/**
 * Returns the transfer of 0 that takes the loan's next version number. Linked with a command's
 * transfers, it acts as an optimistic lock.
 */
export function versionRecord(loan: Facility, { number, undrawn }: LoanVersion): NewTransfer {
  const record = loan.transfer(TransferCode.turn, loan.institution.own('granted'), undrawn.id, 0n);
  return { ...record, userData32: number };
}

/**
 * Sends a command's linked transfers under the loan's optimistic lock, by inserting `record`, which
 * takes the next version number, as the second one. Returns the results of `transfers`, or
 * `READ_AGAIN` if another command took that version first.
 */
export async function sendAsVersion(
  loan: Facility,
  version: LoanVersion,
  transfers: readonly NewTransfer[],
  record = versionRecord(loan, version),
): Promise<readonly TransferResult[] | typeof READ_AGAIN> {
  const results = await sendRecord(loan, version, transfers.toSpliced(1, 0, record), 1);
  return results[1]!.status.startsWith('exists') ? READ_AGAIN : results.toSpliced(1, 1);
}

/**
 * Sends linked transfers, and gives the one at index `at` an id derived from the loan's next
 * version number. Only one transfer can get that id, so it acts as an optimistic lock.
 */
export function sendRecord(
  loan: Facility,
  version: LoanVersion,
  transfers: readonly NewTransfer[],
  at: number,
): Promise<readonly TransferResult[]> {
  return sendOnce(loan.institution, versionKeyOf(loan, version), transfers, at);
}

/**
 * Returns the id for the transfer that takes the loan's next version number (optimistic lock). It
 * is the first of a series of candidates: later ones are used only if it has failed before, or
 * another program has taken it.
 */
export function firstIdOfVersion(loan: Facility, version: LoanVersion): bigint {
  const { day, name } = versionKeyOf(loan, version);
  return derivedId(day, name, 0);
}

/**
 * Returns the idempotency key of the transfer that takes this version number of a loan. Stored ids
 * derive from it, so never change the name.
 */
function versionKeyOf(loan: Facility, { number, undrawn: { id: account } }: LoanVersion): OnceKey {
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
