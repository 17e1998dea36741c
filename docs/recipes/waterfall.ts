import { chain, type EvenkeelClient, isChainDone, TransferFlag } from '../../client/index.ts';

const WATERFALL = 520;

export interface Claim {
  /** From `id()`, kept for every retry. A waterfall that was refused needs new ones. */
  readonly id: bigint;
  readonly account: bigint;
  readonly amount: bigint;
}

/**
 * Pays claims in their order, such as fees, interest and principal, as far as the payer's money
 * goes. Gives what each claim has received, or null if one was refused and nothing was paid. No
 * other transfer comes between the payments, whatever units the accounts are in.
 */
export async function payInOrder(
  client: EvenkeelClient,
  payer: bigint,
  claims: readonly Claim[],
  ledger: number,
): Promise<bigint[] | null> {
  const payments = claims.map(({ id, account, amount }) => ({
    id,
    debitAccountId: payer,
    creditAccountId: account,
    amount,
    ledger,
    code: WATERFALL,
    flags: TransferFlag.balancingDebit,
  }));
  if (!isChainDone(await client.createTransfers(chain(payments)))) return null;
  const booked = await client.lookupTransfers(claims.map(({ id }) => id));
  return booked.map(({ amount }) => amount);
}
