import {
  type Account,
  type AccountTransfer,
  type Balances,
  TransferFlag,
} from '../../client/index.ts';

export function otherOf({ id }: Account, row: AccountTransfer): bigint {
  return row.debitAccountId === id ? row.creditAccountId : row.debitAccountId;
}

export function balanceOf({ creditsPosted, debitsPosted }: Balances): bigint {
  return creditsPosted - debitsPosted;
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
