import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  TransferFlag,
} from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { findRow } from '../basics/find-row.ts';
import type { Principal } from '../interest/accrual.ts';
import { type Charged, chargedSoFar } from '../loans/charged.ts';
import { principalsSince } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';

/** A deposit's next posting follows from this. */
export interface Reading {
  readonly deposit: Deposit;
  /** `dropped` has the parts of a minor unit that the totals have accrued, and no posting has taken. */
  readonly posted: Charged;
  /** The balance from the first day that is not posted on. Credits are positive. */
  readonly principal: Principal;
  readonly account: Account;
  /** This hold keeps the account of a running term deposit closed, so that nothing is paid in or out. */
  readonly lock: AccountTransfer | null;
  /** The deposit was paid out and closed. */
  readonly hasEnded: boolean;
}

/** The deposits must be of one unit, and fit one call. */
export async function readDeposits(deposits: readonly Deposit[], today: Day): Promise<Reading[]> {
  const postings = await chargedSoFar(deposits);
  const balances = await balancesSince(
    deposits,
    postings.map(({ through }) => through + 1),
    today,
  );
  const locks = await locksOf(deposits.filter(({ contract }) => contract.maturity !== null));
  return deposits.map((deposit, i) => {
    const { account, ...principal } = balances[i]!;
    const lock = locks.get(deposit) ?? null;
    const hasEnded = (account.flags & AccountFlag.closed) !== 0 && lock === null;
    return { deposit, posted: postings[i]!, principal, account, lock, hasEnded };
  });
}

/** Works as `principalsSince`, with credits as positive. */
export async function balancesSince(
  deposits: readonly Deposit[],
  firsts: readonly Day[],
  today: Day,
): Promise<(Principal & { account: Account })[]> {
  return (await principalsSince(deposits, firsts, today)).map(
    ({ opening, movements, account }) => ({
      opening: -opening,
      movements: movements.map((one) => ({ ...one, amount: -one.amount })),
      account,
    }),
  );
}

/** Gives those of some closed deposits that the bank has not closed. They must be of one unit, and fit one call. */
export async function closedByOthers(deposits: readonly Deposit[]): Promise<Deposit[]> {
  const ids = deposits.map((deposit) => deposit.account('principal'));
  const query = { side: 'debits', reversed: true, limit: 1 } as const;
  const pages = await deposits[0]!.institution.client.statementPages(ids, query);
  return deposits.filter(
    (deposit, i) => !pages[i]!.transfers.some((row) => isClosing(deposit, row)),
  );
}

/** True for the hold by which the bank has closed a deposit, for as long as it stands. */
export function isClosing(deposit: Deposit, row: AccountTransfer): boolean {
  const isOwn = row.creditAccountId === deposit.account('interestDue');
  const isStanding =
    row.pendingState === 'pending' && (row.flags & TransferFlag.closingDebit) !== 0;
  return row.code === TransferCode.depositClosed && isOwn && isStanding;
}

async function locksOf(deposits: readonly Deposit[]): Promise<Map<Deposit, AccountTransfer>> {
  const locks = new Map<Deposit, AccountTransfer>();
  if (deposits.length === 0) return locks;
  const { client } = deposits[0]!.institution;
  const query = { code: TransferCode.lock, side: 'debits', reversed: true } as const;
  const ids = deposits.map((deposit) => deposit.account('principal'));
  const pages = await client.statementPages(ids, { ...query, limit: 1 });
  for (const [i, deposit] of deposits.entries()) {
    const isOwn = (row: AccountTransfer) => row.creditAccountId === deposit.account('interestDue');
    const { transfers, nextPageToken } = pages[i]!;
    const newest =
      transfers.find(isOwn) ??
      (nextPageToken === null ? undefined : await findRow(client, ids[i]!, query, isOwn));
    if (newest?.pendingState === 'pending') locks.set(deposit, newest);
  }
  return locks;
}
