import { chain, type EvenkeelClient, isChainDone, type NewTransfer } from '../../client/index.ts';

const DISBURSEMENT = 500;
const ARRANGEMENT_FEE = 501;

export interface Loan {
  /** The account of what the customer owes. It is debited with the loan. */
  readonly loanAccount: bigint;
  /** The customer's account that receives the loan. */
  readonly currentAccount: bigint;
  /**
   * The bank's fee income. Preferably a spread (sharded) account, so that the fee never adds
   * another unit to the chain.
   */
  readonly feeAccount: bigint;
  readonly amount: bigint;
  readonly fee: bigint;
  readonly ledger: number;
  /**
   * Two ids from `id()`. Store them with the contract and use them for every retry, so that the
   * loan is paid out once. After a refusal, use new ones.
   */
  readonly ids: readonly [payment: bigint, fee: bigint];
}

/**
 * Atomically pays out a loan and deducts its fee, whichever units the three accounts are in.
 * Returns false if that is refused. The current account may be empty before: the fee sees the
 * payout, but nobody else does until both are booked.
 */
export async function disburse(client: EvenkeelClient, loan: Loan): Promise<boolean> {
  const { loanAccount, currentAccount, feeAccount, ledger, ids } = loan;
  const payment: NewTransfer = {
    id: ids[0],
    debitAccountId: loanAccount,
    creditAccountId: currentAccount,
    amount: loan.amount,
    ledger,
    code: DISBURSEMENT,
  };
  const fee: NewTransfer = {
    id: ids[1],
    debitAccountId: currentAccount,
    creditAccountId: feeAccount,
    amount: loan.fee,
    ledger,
    code: ARRANGEMENT_FEE,
  };
  return isChainDone(await client.createTransfers(chain([payment, fee])));
}
