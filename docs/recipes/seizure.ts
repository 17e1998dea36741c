import {
  block,
  chain,
  type EvenkeelClient,
  isChainDone,
  liftOf,
  limitAccountId,
  type NewBlock,
  pending,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';

const SEIZURE = 700;

export interface Seizure {
  /**
   * The account block (freeze) that is in force, without a timeout. Any other block of debits makes
   * the seizure fail.
   */
  readonly order: NewBlock;
  /** The account that receives the money. It may be in any unit. */
  readonly creditor: bigint;
  /** The maximum to seize. Only the account's own money is taken, never its overdraft limit. */
  readonly amount: bigint;
  /** Three ids from `id()`; keep them for every retry. The last becomes the new id of the block. */
  readonly ids: readonly [lift: bigint, payment: bigint, block: bigint];
}

/**
 * Pays a creditor from an account that is blocked for debits. One atomic chain lifts the block,
 * pays and blocks again, so no other debit can come in between. The caller needs the roles
 * `compliance` and `writer`, and must be allowed to read the account's limit account, if it has
 * one.
 */
export async function seize(client: EvenkeelClient, seizure: Seizure): Promise<boolean> {
  const { order, creditor, amount, ids } = seizure;
  const way = { debitAccountId: order.accountId, creditAccountId: creditor, ledger: order.ledger };
  const payment = { id: ids[1], ...way, amount, code: SEIZURE, flags: TransferFlag.balancingDebit };
  const lenders = await client.lookupAccounts([limitAccountId(order.accountId)]);
  // An overdraft limit counts among the account's credits, so it is held while the creditor is
  // paid.
  const holds = lenders
    .filter(({ ledger }) => ledger === order.ledger)
    .map(({ debitsPosted, creditsPosted }) =>
      pending({ ...payment, id: ids[1] ^ (1n << 78n), amount: debitsPosted - creditsPosted }),
    );
  const all = chain([
    liftOf(block(order), { id: ids[0] }),
    ...holds,
    payment,
    ...holds.map((hold) => voidOf(hold, { id: ids[1] ^ (1n << 77n) })),
    block({ ...order, id: ids[2] }),
  ]);
  return isChainDone(await client.createTransfers(all));
}
