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

/**
 * Returns a transfer's effect as seen from one account, with credits positive and debits negative.
 */
export function seenBy(accountId: bigint, transfer: AccountTransfer) {
  const isDebit = transfer.debitAccountId === accountId;
  const signed = isDebit ? -transfer.amount : transfer.amount;
  const unposted = TransferFlag.pending | TransferFlag.voidPendingTransfer;
  const { balances } = transfer;
  return {
    isDebit,
    /**
     * The transfer's change to the posted balance (credits minus debits). 0 for a hold or a void.
     */
    change: (transfer.flags & unposted) === 0 ? signed : 0n,
    /**
     * Posted credits minus debits after the transfer, or 0 if the row was read without balances.
     */
    balance: balances === undefined ? 0n : balances.creditsPosted - balances.debitsPosted,
    /**
     * Pending credits minus debits after the transfer, or 0 if the row was read without balances.
     */
    pending: balances === undefined ? 0n : balances.creditsPending - balances.debitsPending,
  };
}
