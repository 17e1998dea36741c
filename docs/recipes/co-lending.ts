import {
  chain,
  type EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
} from '../../client/index.ts';

const PAYOUT = 509;
const REPAYMENT = 510;
const INTEREST = 511;

/**
 * One lender of a shared loan, which keeps its part in its own ledger. All lenders' ledgers must
 * have the same currency and scale.
 */
export interface Lender {
  readonly ledger: number;
  /**
   * The lender's weight, relative to the sum over all lenders: for example 80 and 20, or 2 and 1.
   */
  readonly share: bigint;
  /**
   * The account of what the borrower owes this lender. Create it with `creditsMustNotExceedDebits`.
   */
  readonly principalAccount: bigint;
  readonly incomeAccount: bigint;
  /**
   * A pair of settlement accounts, for a lender outside the borrower's ledger, because no transfer
   * crosses ledgers. Their balances are always opposite, and show what the two institutions owe
   * each other.
   */
  readonly settlement?: { readonly inBorrowersLedger: bigint; readonly inOwnLedger: bigint };
}

export interface SharedLoan {
  /** The borrower's ledger. */
  readonly ledger: number;
  readonly currentAccount: bigint;
  readonly lenders: readonly Lender[];
}

/**
 * Splits an amount in proportion to `shares`, so that the parts add up exactly (largest remainder
 * method). Ties go to the earlier share, so the same amount is always split the same way.
 */
export function split(amount: bigint, shares: readonly bigint[]): bigint[] {
  const whole = shares.reduce((sum, share) => sum + share, 0n);
  if (amount < 0n || whole === 0n || shares.some((share) => share < 0n)) {
    throw new RangeError(`${amount} can't be split into ${shares.join(' : ')}`);
  }
  const parts = shares.map((share) => (amount * share) / whole);
  let left = amount - parts.reduce((sum, part) => sum + part, 0n);
  const byLoss = shares
    .map((share, i) => ({ i, loss: (amount * share) % whole }))
    .sort((a, b) => (a.loss === b.loss ? a.i - b.i : a.loss > b.loss ? -1 : 1));
  for (const { i } of byLoss) {
    if (left === 0n) break;
    parts[i]! += 1n;
    left -= 1n;
  }
  return parts;
}

/** Returns the transfers by which each lender pays its share of `amount` to the borrower. */
export function payoutOf(loan: SharedLoan, amount: bigint): NewTransfer[] {
  const parts = split(amount, sharesOf(loan));
  return loan.lenders.flatMap((lender, i) =>
    toLender(loan, lender, lender.principalAccount, parts[i]!, PAYOUT).map((transfer) => ({
      ...transfer,
      debitAccountId: transfer.creditAccountId,
      creditAccountId: transfer.debitAccountId,
    })),
  );
}

/**
 * Returns the transfers of a repayment. Interest is split by the lenders' shares. Principal is
 * split by what each lender is still owed, so that rounding errors never accumulate and the last
 * repayment clears all debts.
 */
export async function repaymentOf(
  client: EvenkeelClient,
  loan: SharedLoan,
  { principal, interest }: { readonly principal: bigint; readonly interest: bigint },
): Promise<NewTransfer[]> {
  const ids = loan.lenders.map(({ principalAccount }) => principalAccount);
  const accounts = await client.lookupAccounts(ids);
  if (accounts.length < ids.length) throw new RangeError('a lender has no account for the loan');
  const owed = accounts.map(({ debitsPosted, creditsPosted }) => debitsPosted - creditsPosted);
  const whole = owed.reduce((sum, part) => sum + part, 0n);
  if (principal > whole) throw new RangeError(`${principal} is more than the ${whole} owed`);
  const principals = split(principal, whole === 0n ? sharesOf(loan) : owed);
  const interests = split(interest, sharesOf(loan));
  return loan.lenders.flatMap((lender, i) => [
    ...toLender(loan, lender, lender.incomeAccount, interests[i]!, INTEREST),
    ...toLender(loan, lender, lender.principalAccount, principals[i]!, REPAYMENT),
  ]);
}

/**
 * Books a payout or repayment atomically in all its ledgers, and returns false if it is refused.
 * The caller must be a writer of each ledger. Store the transfers first, and pass the same ones for
 * every retry. After a refusal, create new ones.
 */
export async function book(client: EvenkeelClient, transfers: NewTransfer[]): Promise<boolean> {
  return isChainDone(await client.createTransfers(chain(transfers)));
}

function sharesOf({ lenders }: SharedLoan): bigint[] {
  return lenders.map(({ share }) => share);
}

/**
 * Returns the transfers that move `amount` from the borrower to the lender's `account`, through the
 * settlement accounts if there are any.
 */
function toLender(
  loan: SharedLoan,
  { ledger, settlement }: Lender,
  account: bigint,
  amount: bigint,
  code: number,
): NewTransfer[] {
  if (amount === 0n) return [];
  const move = (ledger: number, debitAccountId: bigint, creditAccountId: bigint) => ({
    id: id(),
    debitAccountId,
    creditAccountId,
    amount,
    ledger,
    code,
  });
  if (settlement === undefined) return [move(ledger, loan.currentAccount, account)];
  return [
    move(loan.ledger, loan.currentAccount, settlement.inBorrowersLedger),
    move(ledger, settlement.inOwnLedger, account),
  ];
}
