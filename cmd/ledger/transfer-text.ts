import { type AccountTransfer, type Transfer, TransferFlag } from '../../client/index.ts';
import { blockedSidesOf } from '../../proto/block.ts';

/** Names the kind of a transfer in a word or two. */
export function kindText({ flags, pendingState }: Transfer): string {
  if (blockedSidesOf(flags) !== null) {
    if ((flags & TransferFlag.pending) === 0) return 'block lifted';
    if (pendingState === 'voided') return 'block (lifted)';
    return pendingState === 'expired' ? 'block (expired)' : 'block';
  }
  if ((flags & TransferFlag.postPendingTransfer) !== 0) return 'post';
  if ((flags & TransferFlag.voidPendingTransfer) !== 0) return 'void';
  if ((flags & TransferFlag.pending) === 0) return 'transfer';
  return pendingState === 'pending' || pendingState === 'none'
    ? 'pending'
    : `pending (${pendingState})`;
}

/** Gives the transfer from the account's side, where credits are positive and debits negative. */
export function seenBy(accountId: bigint, transfer: AccountTransfer) {
  const isDebit = transfer.debitAccountId === accountId;
  const signed = isDebit ? -transfer.amount : transfer.amount;
  const unposted = TransferFlag.pending | TransferFlag.voidPendingTransfer;
  const { balances } = transfer;
  return {
    isDebit,
    /** The amount that the transfer added to credits - debits posted. */
    change: (transfer.flags & unposted) === 0 ? signed : 0n,
    /** The credits - debits posted after the transfer. */
    balance: balances === undefined ? 0n : balances.creditsPosted - balances.debitsPosted,
    /** The credits - debits pending after the transfer. */
    pending: balances === undefined ? 0n : balances.creditsPending - balances.debitsPending,
  };
}
