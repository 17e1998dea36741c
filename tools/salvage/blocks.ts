import { AccountFlag, TransferFlag } from '../../client/index.ts';
import type { AskedTransfer } from './chain.ts';

const { blockingDebit, blockingCredit, balancingDebit, balancingCredit, pending } = TransferFlag;

/** Only the role `compliance` may send such a transfer. */
export function setsOrLiftsBlock({ flags }: AskedTransfer): boolean {
  return (flags & (blockingDebit | blockingCredit)) !== 0;
}

export function isBlock(asked: AskedTransfer): boolean {
  return setsOrLiftsBlock(asked) && (asked.flags & pending) !== 0;
}

/** Tells whether a block would refuse the transfer. `flagsOf` gives the flags of an account. */
export function meetsBlock(asked: AskedTransfer, flagsOf: (id: bigint) => number): boolean {
  const movesNothing =
    asked.amount === 0n && (asked.flags & (balancingDebit | balancingCredit)) === 0;
  if (movesNothing || asked.pendingId !== 0n) return false;
  return (
    (flagsOf(asked.debitAccountId) & AccountFlag.debitsBlocked) !== 0 ||
    (flagsOf(asked.creditAccountId) & AccountFlag.creditsBlocked) !== 0
  );
}
