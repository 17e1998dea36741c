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
/**
 * Transfer code that `evenkeel account overdraft` books on the limit account of each overdraft that
 * it sets.
 */
const OVERDRAFT_ORDER = 50;

export interface Closing {
  /** The account to close. Its credits must be at least its debits. */
  readonly account: bigint;
  /** The account that receives the remaining balance. It may be in any unit. */
  readonly successor: bigint;
  readonly ledger: number;
  /**
   * Two ids from `id()`. Keep them for every retry and for `reopen`. After a refusal, use new ones.
   */
  readonly ids: readonly [sweep: bigint, closing: bigint];
}

/**
 * Atomically moves the whole balance to the successor and closes the account. Returns false if that
 * is refused.
 * - A payment that arrives meanwhile is either swept along or refused.
 * - Money that pending transfers have reserved stays in the account, so post or void them first.
 * - An overdraft limit is returned to the bank, which fails while any of it is used. The caller
 *   must be allowed to read the limit account.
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

/**
 * Reopens a closed account. The swept money stays with the successor. Take `reopenId` from `id()`,
 * and keep it for every retry.
 */
export function reopen(
  client: EvenkeelClient,
  { account, successor, ids }: Closing,
  reopenId: bigint,
): Promise<TransferResult> {
  const closing = { id: ids[1], debitAccountId: account, creditAccountId: successor };
  return client.transfer(voidOf(closing, { id: reopenId }));
}
