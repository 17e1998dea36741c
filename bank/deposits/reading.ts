import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  type AccountTransfersQuery,
  limitAccountId,
  TransferFlag,
} from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { isDerivedFrom } from '../basics/derived-id.ts';
import { findRow } from '../basics/find-row.ts';
import type { Principal } from '../interest/accrual.ts';
import { termOn } from '../interest/deposit-term.ts';
import { type Charged, chargedSoFar } from '../loans/charged.ts';
import { balanceOf, principalsSince } from '../loans/uncharged.ts';
import { apartFromLimit } from '../overdrafts/limit.ts';
import type { Deposit } from './deposit.ts';

export const BLOCKED: number =
  AccountFlag.debitsBlocked | AccountFlag.creditsBlocked | AccountFlag.amountBlocked;

/** A deposit's next posting follows from this. */
export interface Reading {
  readonly deposit: Deposit;
  /** `dropped` has the parts of a minor unit that the totals have accrued, or an import has brought, and no posting has taken. */
  readonly posted: Charged;
  /** The balance from the first day that is not posted on, or from the renewal before it. Credits are positive. */
  readonly principal: Principal;
  readonly account: Account;
  /** The recipe may have given the account an overdraft limit, which is no part of `principal`. */
  readonly lender: Account | undefined;
  readonly limit: Principal;
  /**
   * This hold keeps the account of a running term deposit closed, so that nothing is paid in or out, and
   * that of a deposit whose opening was refused. Under a block it only holds the money.
   */
  readonly lock: AccountTransfer | null;
  /** The opening has paid in this much. It is null if none is booked, and not read for savings that are in use. */
  readonly opened: bigint | null | undefined;
  /** The deposit was paid out and closed. */
  readonly hasEnded: boolean;
}

export async function readDeposit(deposit: Deposit, today?: Day): Promise<Reading> {
  return (await readDeposits([deposit], today ?? (await deposit.institution.present()).today))[0]!;
}

/** The deposits must be of one unit, and fit one call. */
export async function readDeposits(deposits: readonly Deposit[], today: Day): Promise<Reading[]> {
  const postings = await chargedSoFar(deposits);
  const firsts = postings.map(({ through }) => through + 1);
  const balances = await balancesSince(deposits, firsts, today);
  // These are read again by themselves, so that the savings among them are not read so far back.
  const renewed = deposits.flatMap(({ contract }, i) => {
    const { start, isRenewed } = termOn(contract, firsts[i]!);
    return isRenewed && start < firsts[i]! ? { i, start } : [];
  });
  if (renewed.length > 0) {
    const [some, starts] = [renewed.map(({ i }) => deposits[i]!), renewed.map((one) => one.start)];
    for (const [at, one] of (await balancesSince(some, starts, today)).entries())
      balances[renewed[at]!.i] = one;
  }
  const isClosed = (i: number) => (balances[i]!.account.flags & AccountFlag.closed) !== 0;
  const mayBeLocked = deposits.filter(
    ({ contract }, i) => contract.maturity !== null || contract.start !== undefined || isClosed(i),
  );
  const lenderIds = balances.map(({ account }) => limitAccountId(account.id));
  const [locks, openings, lenders] = await Promise.all([
    locksOf(mayBeLocked),
    openingsOf(mayBeLocked),
    deposits[0]!.institution.client.lookupAccounts(lenderIds),
  ]);
  return deposits.map((deposit, i) => {
    const { account } = balances[i]!;
    const lender = lenders.find(
      ({ id, ledger }) => id === lenderIds[i] && ledger === account.ledger,
    );
    const [principal, limit] = apartFromLimit(balances[i]!, lender);
    const lock = locks.get(deposit)?.pendingState === 'pending' ? locks.get(deposit)! : null;
    const opened = mayBeLocked.includes(deposit)
      ? (openings.get(deposit)?.userData128 ?? null)
      : undefined;
    const hasEnded = isClosed(i) && lock === null;
    return {
      deposit,
      posted: postings[i]!,
      principal,
      account,
      lender,
      limit,
      lock,
      opened,
      hasEnded,
    };
  });
}

/** Gives the balance on which a day earns. */
export function balanceOn({ opening, movements }: Principal, day: Day): bigint {
  return balanceOf({ opening, movements: movements.filter(({ countsFrom }) => countsFrom <= day) });
}

/** Gives the amount with which the term that has a day began. All terms before it must be posted. */
export function amountOfTerm({ deposit, principal, opened }: Reading, day: Day): bigint {
  const { start, isRenewed } = termOn(deposit.contract, day);
  return isRenewed ? balanceOn(principal, start) : (opened ?? 0n);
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

/** Gives the transfers that begin the deposits' openings, as far as they are booked. */
export function openingsOf(deposits: readonly Deposit[]): Promise<Map<Deposit, AccountTransfer>> {
  const query = { code: TransferCode.depositOpened };
  return rowsOf(deposits, 'interestDue', query, ({ contract }, { id }) =>
    isDerivedFrom(id, contract.firstDay),
  );
}

/** Gives each deposit's newest lock, which may have ended. */
function locksOf(deposits: readonly Deposit[]): Promise<Map<Deposit, AccountTransfer>> {
  const query = { code: TransferCode.lock, side: 'debits', reversed: true } as const;
  const isOwn = (deposit: Deposit, row: AccountTransfer) =>
    row.creditAccountId === deposit.account('interestDue');
  return rowsOf(deposits, 'principal', query, isOwn);
}

/** Finds for each deposit the first row that is the bank's. They must be of one unit, and fit one call. */
async function rowsOf(
  deposits: readonly Deposit[],
  name: 'principal' | 'interestDue',
  query: Pick<AccountTransfersQuery, 'code' | 'side' | 'reversed'>,
  isOwn: (deposit: Deposit, row: AccountTransfer) => boolean,
): Promise<Map<Deposit, AccountTransfer>> {
  const rows = new Map<Deposit, AccountTransfer>();
  if (deposits.length === 0) return rows;
  const { client } = deposits[0]!.institution;
  const ids = deposits.map((deposit) => deposit.account(name));
  const pages = await client.statementPages(ids, { ...query, limit: 1 });
  for (const [i, deposit] of deposits.entries()) {
    const test = (row: AccountTransfer) => isOwn(deposit, row);
    const { transfers, nextPageToken } = pages[i]!;
    const found =
      transfers.find(test) ??
      (nextPageToken === null ? undefined : await findRow(client, ids[i]!, query, test));
    if (found !== undefined) rows.set(deposit, found);
  }
  return rows;
}
