import {
  type Account,
  AccountFlag,
  formatId,
  type Transfer,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError, refused } from '../basics/error.ts';
import type { Institution } from '../institution/institution.ts';

export function isClosed({ flags }: Account): boolean {
  return (flags & AccountFlag.closed) !== 0;
}

/** Throws `account_closed` if the customer's current account exists and is closed. */
export function assertOpen(field: string, current: Account | undefined): void {
  if (current === undefined || !isClosed(current)) return;
  throw new BankError(
    'account_closed',
    `${field}: the current account of ${formatId(current.id >> 64n)} is closed; 'evenkeel account open --reopen' opens it again`,
  );
}

/**
 * Returns the pending transfer with which the bank closed a current account, and whose voiding
 * reopens it. Returns null if the account has been reopened meanwhile, and throws if another
 * program closed it.
 */
export async function closingOf(
  institution: Institution,
  { id }: Account,
): Promise<Transfer | null> {
  const { client } = institution;
  const query = { unit: institution.unitOf(id), userData64: id >> 64n };
  const code = TransferCode.accountClosed;
  for await (const row of client.queryTransfers({ ...query, code, pendingState: 'pending' })) {
    const isOwn = row.debitAccountId === id && row.creditAccountId === institution.own('granted');
    if (isOwn && row.flags & TransferFlag.closingDebit) return row;
  }
  if (!isClosed((await client.lookupAccounts([id]))[0]!)) return null;
  throw new BankError(
    'account_closed',
    `customer: another program has closed the current account of ${formatId(id >> 64n)}; void its closing transfer first`,
  );
}

/**
 * Reopens an account by voiding the pending transfer that closes it. Returns false if that was no
 * longer pending.
 */
export async function voidClosing(
  { client, clock }: Institution,
  closing: Transfer,
): Promise<boolean> {
  const result = await client.transfer(voidOf(closing, { id: clock.newId() }));
  if (result.ok || result.status.startsWith('pending_transfer_')) return result.ok;
  throw refused('opening the account again', [result]);
}
