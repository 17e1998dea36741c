import { inspect } from 'node:util';
import { BLOCK_ACCOUNT_MARK, BLOCK_CODE } from '../proto/block.ts';
import { ClientError } from './error.ts';
import { spreadAccountId } from './id.ts';
import type { Note } from './note.ts';
import { type PendingTransfer, pending, voidOf } from './transfers.ts';
import { AccountFlag, type NewAccount, type NewTransfer, TransferFlag } from './types.ts';

const { blockingDebit, blockingCredit, blockingAmount } = TransferFlag;
const FLAGS = new Map<NewBlock['sides'], number>([
  ['debits', blockingDebit],
  ['credits', blockingCredit],
  ['both', blockingDebit | blockingCredit],
]);

/** The parameters of a block, which freezes an account's debits, credits or both. */
export interface NewBlock {
  /** The block's id. Create it with `id()`, and keep it for every retry and to lift the block. */
  readonly id: bigint;
  readonly accountId: bigint;
  /** The ledger of the account. */
  readonly ledger: number;
  readonly sides: 'debits' | 'credits' | 'both';
  /** Why the account is blocked, in up to 140 characters. It is stored as `note.text`. */
  readonly reason: string;
  /** A reference by which `queryTransfers` finds the block, such as a case number. */
  readonly reference?: string | undefined;
  /** Seconds until the block expires. If omitted or 0, it stays in force until it is lifted. */
  readonly timeout?: number | undefined;
}

export interface NewAmountBlock extends Omit<NewBlock, 'sides'> {
  readonly amount: bigint;
}

/**
 * Returns the definition of a ledger's contra account for blocks (account freezes). It is a spread
 * account, so it exists on every shard. Create it before the first block. The role `compliance` may
 * create this account and no other.
 */
export function blockAccount(ledger: number): NewAccount {
  if (!Number.isInteger(ledger) || ledger < 1 || ledger > 0xffff_ffff) {
    throw new ClientError('invalid_argument', `ledger: ${inspect(ledger)}, must be 1 .. 2^32-1`);
  }
  const id = spreadAccountId((BigInt(BLOCK_ACCOUNT_MARK) << 32n) | BigInt(ledger));
  return { id, ledger, code: BLOCK_CODE, flags: AccountFlag.spread };
}

/**
 * Builds the transfer that blocks (freezes) an account. It needs the role `compliance`.
 *
 * @example
 * ```ts
 * await client.createAccounts([blockAccount(978)]);
 * const order = block({ id: id(), accountId: alice, ledger: 978, sides: 'debits', reason: 'Court order' });
 * await client.transfer(order);
 * await client.transfer(liftOf(order, { id: id() }));
 * ```
 */
export function block(of: NewBlock): NewTransfer {
  const flags = FLAGS.get(of.sides);
  if (flags === undefined) {
    const text = `sides: ${inspect(of.sides)}, must be 'debits', 'credits' or 'both'`;
    throw new ClientError('invalid_argument', text);
  }
  return blockOf(of, flags, 0n);
}

/**
 * Builds the transfer that blocks (freezes) an amount, which may be more than the account has.
 * Ordinary debits can then use only what exceeds it. It needs the role `compliance`, and `liftOf`
 * lifts it.
 */
export function blockAmount(of: NewAmountBlock): NewTransfer {
  return blockOf(of, blockingAmount, of.amount);
}

function blockOf(of: Omit<NewBlock, 'sides'>, flags: number, amount: bigint): NewTransfer {
  const { id, accountId, ledger, reason, reference, timeout } = of;
  if (typeof reason !== 'string' || reason.trim() === '') {
    throw new ClientError('invalid_argument', 'reason: is missing, a block needs one');
  }
  const accounts = { debitAccountId: accountId, creditAccountId: blockAccount(ledger).id };
  const note = { text: reason, ...(reference !== undefined && { reference }) };
  return pending({ id, ...accounts, amount, ledger, code: BLOCK_CODE, flags, note }, timeout);
}

/**
 * Builds the void that lifts an account block (freeze). `of` is the blocking transfer, from
 * `block`, `blockAmount` or a read.
 */
export function liftOf(
  of: PendingTransfer & Pick<NewTransfer, 'flags'>,
  options: { readonly id: bigint; readonly note?: Note | undefined },
): NewTransfer {
  const blocking = (of.flags ?? 0) & (blockingDebit | blockingCredit | blockingAmount);
  if (blocking === 0)
    throw new ClientError('invalid_argument', 'liftOf: the transfer is not a block');
  return { ...voidOf(of, options), flags: TransferFlag.voidPendingTransfer | blocking };
}
