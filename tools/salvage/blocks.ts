import { TransferFlag } from '../../client/index.ts';
import type { AskedTransfer } from './chain.ts';

const { blockingDebit, blockingCredit, pending } = TransferFlag;

/** Only the role `compliance` may send such a transfer. */
export function setsOrLiftsBlock({ flags }: AskedTransfer): boolean {
  return (flags & (blockingDebit | blockingCredit)) !== 0;
}

export function isBlock(asked: AskedTransfer): boolean {
  return setsOrLiftsBlock(asked) && (asked.flags & pending) !== 0;
}
