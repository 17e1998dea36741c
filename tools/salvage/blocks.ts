import { TransferFlag } from '../../client/index.ts';
import { BLOCKING } from '../../ledger/block.ts';
import type { LostTransfer } from './chain.ts';

/**
 * Whether a transfer sets or lifts an account block (freeze), which needs the role `compliance`.
 */
export function setsOrLiftsBlock({ flags }: LostTransfer): boolean {
  return (flags & BLOCKING) !== 0;
}

export function isBlock(transfer: LostTransfer): boolean {
  return setsOrLiftsBlock(transfer) && (transfer.flags & TransferFlag.pending) !== 0;
}
