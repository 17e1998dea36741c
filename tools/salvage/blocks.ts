import { TransferFlag } from '../../client/index.ts';
import { BLOCKING } from '../../ledger/block.ts';
import type { AskedTransfer } from './chain.ts';

/** Only the role `compliance` may send such a transfer. */
export function setsOrLiftsBlock({ flags }: AskedTransfer): boolean {
  return (flags & BLOCKING) !== 0;
}

export function isBlock(asked: AskedTransfer): boolean {
  return setsOrLiftsBlock(asked) && (asked.flags & TransferFlag.pending) !== 0;
}
