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

/** Each lender keeps its share of the loan in its own ledger. All have the same currency and scale. */
export interface Lender {
  readonly ledger: number;
  /** The share of the whole, in parts of the sum of all: 80 and 20, or 2 and 1. */
  readonly share: bigint;
  /** What the borrower owes this lender. Create it with `creditsMustNotExceedDebits`. */
  readonly principalAccount: bigint;
  readonly incomeAccount: bigint;
  /**
   * No transfer crosses ledgers, so a lender outside the borrower's ledger has an account in each.
   * Their balances are always opposite, and say what the two institutions have to pay each other.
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
 * Cuts an amount into shares to the minor unit: nothing is left over and nothing made up. What does
 * not divide goes one unit each to those who were cut short most, the first of equals first, so
 * that the same repayment is always split the same.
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

/** Gives the transfers by which each lender pays its share of the amount to the borrower. */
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
 * Gives the transfers of a repayment. Interest is split by the shares. Principal is split by what
 * each lender is still owed, so that rounding never adds up and the last repayment clears them all.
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
 * Books a payout or repayment in all ledgers, or in none. The caller must be a writer of them all.
 * Store the transfers first, and pass the same for every retry. If they were refused, make new ones.
 */
export async function book(client: EvenkeelClient, transfers: NewTransfer[]): Promise<boolean> {
  return isChainDone(await client.createTransfers(chain(transfers)));
}

function sharesOf({ lenders }: SharedLoan): bigint[] {
  return lenders.map(({ share }) => share);
}

/** Moves an amount from the borrower to an account of the lender. */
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
