/**
 * This folder keeps the overdrafts of current accounts. A limit is a credit from the account
 * `limitAccountId(account)`, the lender, so the ledger keeps it with no rule of its own, and what the
 * ledger finds available is what the customer can spend. The customer's own money is the ledger's
 * balance less the limit. A limit that docs/recipes/overdraft.ts has made is stored in the same way.
 * docs/reference/deposits.md states the rules for users.
 */
import {
  type Account,
  AccountFlag,
  AMOUNT_ALL,
  ArchivedError,
  limitAccountId,
  type NewTransfer,
  pending,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import type { Institution } from '../institution/institution.ts';
import type { Principal } from '../interest/accrual.ts';
import { min } from '../schedule/size.ts';
import { otherOf, seenBy } from '../statements/rows.ts';

/** The members of a chain have timestamps that follow each other. */
const CHAIN_MAX = 8_190n;

/** An account and its lender, as of one moment. */
export interface Funds {
  readonly account: Account;
  readonly lender: Account | undefined;
  readonly limit: bigint;
  /** The customer's own money, which is below 0 while the account is overdrawn. */
  readonly balance: bigint;
}

/** Reads accounts that exist. Each lies in one unit with its lender. */
export async function readFunds(
  { client, ledger }: Institution,
  ids: readonly bigint[],
): Promise<Funds[]> {
  const found = await client.lookupAccounts(ids.flatMap((id) => [id, limitAccountId(id)]));
  const own = found.filter((one) => one.ledger === ledger.number);
  const byId = new Map(own.map((one) => [one.id, one]));
  return ids.map((id) => {
    const [account, lender] = [byId.get(id)!, byId.get(limitAccountId(id))];
    const limit = lender === undefined ? 0n : debitBalance(lender);
    return { account, lender, limit, balance: -debitBalance(account) - limit };
  });
}

/**
 * Gives how much of the limit is used, also by holds. A blocked amount keeps the own money that was there
 * or has come since, and that older ones and older holds leave. So what the customer has spent of that came out of the limit.
 */
export async function usedOf(institution: Institution, funds: Funds): Promise<bigint> {
  const { account, lender, balance } = funds;
  const hasBlocks = lender !== undefined && account.flags & AccountFlag.amountBlocked;
  const blocks = hasBlocks
    ? await Array.fromAsync(institution.client.statement(account.id, { blocks: true }))
    : [];
  const held = blocks.reduce((sum, { amount }) => sum - amount, account.debitsPending);
  let free = balance - held;
  for (const { amount, bookedTimestamp } of blocks) {
    const left = free + (await spentSince(institution, account, bookedTimestamp));
    if (left > 0n) free -= min(left, amount);
  }
  return free < 0n ? -free : 0n;
}

/**
 * A hold spends its money when it is made, and one that takes an older one's place in a chain is as old.
 * Money that only passes through in a chain, as in a correction, is not spent. Archived rows tell of none.
 */
async function spentSince(
  { client }: Institution,
  account: Account,
  from: bigint,
): Promise<bigint> {
  const changes: bigint[] = [];
  const newer = new Set<bigint>();
  let [chainEnd, endsOlder] = [0n, false];
  try {
    for await (const row of client.statement(account.id, { from })) {
      const isChained = row.timestamp < chainEnd;
      const isPayment =
        row.debitAccountId === account.id && !(row.flags & TransferFlag.blockingAmount);
      const isOfOlder = isPayment && row.pendingId !== 0n && !newer.has(row.pendingId);
      endsOlder = isOfOlder || (isChained && endsOlder);
      if (isPayment && row.flags & TransferFlag.pending && !endsOlder) newer.add(row.id);
      const held = newer.has(row.id) && row.pendingState === 'pending' ? row.amount : 0n;
      const counts = !isOfOlder && otherOf(account, row) !== limitAccountId(account.id);
      const change = counts ? seenBy(account.id, row).change - held : 0n;
      changes.push((isChained ? changes.pop()! : 0n) + change);
      chainEnd = row.flags & TransferFlag.linked ? row.timestamp + CHAIN_MAX : 0n;
    }
  } catch (error) {
    if (!(error instanceof ArchivedError)) throw error;
  }
  return changes.reduce((sum, change) => sum - min(change, 0n), 0n);
}

/** Raises an account's limit by the amount, or lowers it by one below 0. */
export function changeOf({ clock }: Institution, account: Account, amount: bigint): NewTransfer {
  const lender = limitAccountId(account.id);
  return {
    id: clock.newId(),
    debitAccountId: amount > 0n ? lender : account.id,
    creditAccountId: amount > 0n ? account.id : lender,
    amount: amount > 0n ? amount : -amount,
    ledger: account.ledger,
    code: TransferCode.overdraftLimit,
  };
}

/** Takes back all of the limit, also if it has changed since it was read. This fails while any of it is used. */
export function endOfLimit(
  institution: Institution,
  { account, lender }: Pick<Funds, 'account' | 'lender'>,
): NewTransfer[] {
  if (lender === undefined) return [];
  return [{ ...changeOf(institution, account, -AMOUNT_ALL), flags: TransferFlag.balancingCredit }];
}

/** Holds the limit while these transfers of a chain are booked, so that they find only the customer's own money. */
export function fromOwnMoney(
  institution: Institution,
  funds: Funds,
  transfers: readonly NewTransfer[],
): NewTransfer[] {
  const [hold] = endOfLimit(institution, funds).map((one) => pending(one));
  if (hold === undefined) return [...transfers];
  return [hold, ...transfers, voidOf(hold, { id: institution.clock.newId() })];
}

/** Splits the course of an account's credits into that of the customer's own money and that of the limit. */
export function apartFromLimit(
  { opening, movements }: Principal,
  lender: Account | undefined,
): [own: Principal, limit: Principal] {
  const changes = movements.filter(({ isOfLimit }) => isOfLimit && lender);
  const first = changes.reduce(
    (sum, { amount }) => sum - amount,
    lender ? debitBalance(lender) : 0n,
  );
  return [
    { opening: opening - first, movements: movements.filter((one) => !changes.includes(one)) },
    { opening: first, movements: changes },
  ];
}
