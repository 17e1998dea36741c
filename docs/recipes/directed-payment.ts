import {
  type EvenkeelClient,
  type NewTransfer,
  pending,
  post,
  type TransferResult,
} from '../../client/index.ts';

const DIRECTED = 400;

export interface Purpose {
  readonly from: bigint;
  readonly ledger: number;
  /**
   * Who may receive money, and the maximum for each. Take the ids from `id()` and keep them for
   * every retry, so that each grant is reserved once.
   */
  readonly payees: readonly {
    readonly id: bigint;
    readonly account: bigint;
    readonly amount: bigint;
  }[];
  /**
   * How long the grants last, at least 1. After that, unpaid money returns to the payer
   * automatically.
   */
  readonly seconds: number;
}

/**
 * Sets money aside that only the given payees can receive, such as a subsidy for a school and a
 * clinic. Each grant is a pending transfer, which can be posted only to its own credit account.
 * Returns the grants that were reserved, without those that were refused, as for lack of funds.
 */
export async function direct(client: EvenkeelClient, purpose: Purpose): Promise<NewTransfer[]> {
  const { from, ledger, payees, seconds } = purpose;
  // To the ledger, a timeout of 0 means never.
  if (!(seconds >= 1)) throw new RangeError(`seconds: ${seconds}, at least 1`);
  const grants = payees.map(({ id, account, amount }) =>
    pending(
      { id, debitAccountId: from, creditAccountId: account, amount, ledger, code: DIRECTED },
      seconds,
    ),
  );
  const results = await client.createTransfers(grants);
  return grants.filter((_, i) => results[i]!.ok);
}

/**
 * Pays `amount` out of a grant, which can be done only once: the rest returns to the payer at the
 * same moment. Take `payOutId` from `id()`, and keep it for every retry.
 */
export function payOut(
  client: EvenkeelClient,
  grant: NewTransfer,
  payOutId: bigint,
  amount: bigint,
): Promise<TransferResult> {
  return client.transfer(post(grant, { id: payOutId, amount }));
}
