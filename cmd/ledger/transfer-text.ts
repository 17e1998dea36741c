import { type Transfer, TransferFlag } from '../../client/index.ts';
import { blockedSidesOf } from '../../proto/block.ts';

/** Returns a short label for a transfer's kind, such as `post` or `pending (voided)`. */
export function kindText({ flags, pendingState }: Transfer): string {
  if (blockedSidesOf(flags) !== null) {
    if ((flags & TransferFlag.pending) === 0) return 'block lifted';
    if (pendingState === 'voided') return 'block (lifted)';
    return pendingState === 'expired' ? 'block (expired)' : 'block';
  }
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return 'post';
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) return 'void';
  if ((flags & TransferFlag.pending) === 0)
    return flags & TransferFlag.overdrawing ? 'overdrawing' : 'transfer';
  return pendingState === 'pending' || pendingState === 'none'
    ? 'pending'
    : `pending (${pendingState})`;
}
