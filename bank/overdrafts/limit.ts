// Overdraft limits of current accounts. A limit is booked as a credit to the account from its limit
// account (`limitAccountId`, called `lender` here). So the ledger enforces it without a special
// rule, and the ledger's available balance is what the customer can spend. The customer's own money
// is the ledger balance minus the limit.
// docs/recipes/overdraft.ts stores limits in the same way. docs/reference/deposits.md has the rules
// for users.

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
import { min } from '../basics/bigint.ts';
import { debitBalance, TransferCode } from '../basics/chart.ts';
import { CHAIN_MAX } from '../basics/derived-id.ts';
import type { Institution } from '../institution/institution.ts';
import type { PrincipalHistory } from '../interest/accrual.ts';
import { otherOf, seenBy } from '../statements/rows.ts';

/**
 * An account and its overdraft limit, read at one instant. `lender` is the account that funds the
 * limit, if there is one.
 */
export interface AccountFunds {
  readonly account: Account;
  readonly lender: Account | undefined;
  readonly limit: bigint;
  /**
   * The customer's own money, excluding the overdraft limit. Negative while the account is
   * overdrawn.
   */
  readonly balance: bigint;
}

/**
 * Reads accounts together with their overdraft limits. The accounts must exist. A limit is the
 * balance of a companion account in the same unit, so both are read at the same instant.
 */
export async function readFunds(
  { client, ledger }: Institution,
  ids: readonly bigint[],
): Promise<AccountFunds[]> {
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
 * Returns how much of an overdraft limit is in use, counting holds. If an amount on the account is
 * frozen (blocked), it claims the customer's own money that was there at the freeze or arrived
 * later, after older freezes and holds. So whatever the customer has spent of that money counts as
 * drawn from the limit.
 */
export async function usedOf(institution: Institution, funds: AccountFunds): Promise<bigint> {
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
 * Returns the money spent from an account since timestamp `from`, at which an amount on it was
 * frozen. A hold counts when it is made, unless it replaces a hold from before `from` in one linked
 * chain. Each linked chain is netted, so money that only passes through is not spent. Archived
 * transfers count as 0.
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

/**
 * Builds the transfer that raises an account's overdraft limit by `amount`, or lowers it if
 * `amount` is negative.
 */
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

/**
 * Builds the transfer that removes an account's whole overdraft limit, even if it has changed since
 * it was read. The transfer fails while any of the limit is used.
 */
export function endOfLimit(
  institution: Institution,
  { account, lender }: Pick<AccountFunds, 'account' | 'lender'>,
): NewTransfer[] {
  if (lender === undefined) return [];
  return [{ ...changeOf(institution, account, -AMOUNT_ALL), flags: TransferFlag.balancingCredit }];
}

/**
 * Wraps linked transfers in a temporary hold on the overdraft limit, so that they can spend only
 * the customer's own money.
 */
export function fromOwnMoney(
  institution: Institution,
  funds: AccountFunds,
  transfers: readonly NewTransfer[],
): NewTransfer[] {
  const [hold] = endOfLimit(institution, funds).map((one) => pending(one));
  if (hold === undefined) return [...transfers];
  return [hold, ...transfers, voidOf(hold, { id: institution.clock.newId() })];
}

/**
 * Splits an account's balance history into that of the customer's own money and that of the
 * overdraft limit, which is booked as a credit from the account `lender`.
 */
export function apartFromLimit(
  { opening, movements }: PrincipalHistory,
  lender: Account | undefined,
): [own: PrincipalHistory, limit: PrincipalHistory] {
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
