import {
  AMOUNT_ALL,
  chain,
  type EvenkeelClient,
  isChainDone,
  limitAccountId,
  pending,
  TransferFlag,
  type TransferResult,
  voidOf,
} from '../../client/index.ts';

const CLOSING = 600;
/** `evenkeel account overdraft` books a transfer with this code on the account of each limit that it sets. */
const OVERDRAFT_ORDER = 50;

export interface Closing {
  /** An account whose credits exceed its debits, or equal them. */
  readonly account: bigint;
  /** The account that gets the money. It may be in any unit. */
  readonly successor: bigint;
  readonly ledger: number;
  /** Two from `id()`, kept for every retry and for `reopen`. A refused closing needs new ones. */
  readonly ids: readonly [sweep: bigint, closing: bigint];
}

/**
 * Moves the whole balance to the successor and closes the account, both or neither. A payment that
 * arrives meanwhile is either swept along or refused. Money that pending transfers have reserved
 * stays in the account, so post or void them first. An overdraft limit goes back to the bank, which
 * fails while any of it is used. The caller must be a reader of the limit's account.
 */
export async function sweepAndClose(client: EvenkeelClient, closing: Closing): Promise<boolean> {
  const { account, successor, ledger, ids } = closing;
  const way = { debitAccountId: account, creditAccountId: successor, ledger, code: CLOSING };
  const found = await client.lookupAccounts([limitAccountId(account)]);
  const lenders = found.filter((one) => one.ledger === ledger);
  for (const { id } of lenders) {
    const orders = await client.accountTransfers(id, { code: OVERDRAFT_ORDER, limit: 1 });
    if (orders.transfers.length > 0)
      throw new Error("the account may owe overdraft interest; use 'evenkeel account close'");
  }
  const all = chain([
    ...lenders.map(({ id: creditAccountId }) => ({
      ...{ id: ids[0] ^ (1n << 78n), ...way, creditAccountId },
      ...{ amount: AMOUNT_ALL, flags: TransferFlag.balancingCredit },
    })),
    { id: ids[0], ...way, amount: AMOUNT_ALL, flags: TransferFlag.balancingDebit },
    pending({ id: ids[1], ...way, amount: 0n, flags: TransferFlag.closingDebit }),
  ]);
  return isChainDone(await client.createTransfers(all));
}

/** Opens the account again, without its money. `reopenId` from `id()`, kept for every retry. */
export function reopen(
  client: EvenkeelClient,
  { account, successor, ids }: Closing,
  reopenId: bigint,
): Promise<TransferResult> {
  const closing = { id: ids[1], debitAccountId: account, creditAccountId: successor };
  return client.transfer(voidOf(closing, { id: reopenId }));
}
