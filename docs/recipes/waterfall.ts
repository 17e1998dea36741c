import { chain, type EvenkeelClient, isChainDone, TransferFlag } from '../../client/index.ts';

const WATERFALL = 520;

export interface Claim {
  /**
   * Id of the payment. Take it from `id()`, and keep it for every retry. After a refusal, all
   * claims need new ids.
   */
  readonly id: bigint;
  readonly account: bigint;
  readonly amount: bigint;
}

/**
 * Pays claims in order, such as fees, interest and principal, as far as the payer's money goes.
 * Returns the amount that each claim received, or null if one was refused and nothing was paid. No
 * other transfer comes between the payments, whichever units the accounts are in.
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
