import type { BookRow } from '../book/book.ts';

/** How well the balances after each row match those recorded in the transaction file. */
export interface BalanceStatistics {
  readonly rows: number;
  /** Number of rows after which the balance equals the one recorded in the file. */
  readonly balancesExact: number;
  /** The largest absolute difference from a recorded balance, in minor units. */
  readonly balanceOffMax: bigint;
}

/** Returns the amount that the bank owes the customer: posted credits minus posted debits. */
export function customerBalance(account: { creditsPosted: bigint; debitsPosted: bigint }): bigint {
  return account.creditsPosted - account.debitsPosted;
}

/** Returns the signed amount that a row adds to its customer's balance. */
export function changeOf(row: BookRow): bigint {
  return BigInt(row.side === 'credit' ? row.amount : -row.amount);
}

/**
 * Returns the customer's balance after each row, computed by adding up the rows in order. Balances
 * start at `opening`, keyed by account number, or at 0.
 */
export function expectedBalances(
  rows: readonly BookRow[],
  opening: ReadonlyMap<number, bigint> = new Map(),
): bigint[] {
  const balances = new Map(opening);
  return rows.map((row) => {
    const balance = (balances.get(row.accountId) ?? 0n) + changeOf(row);
    balances.set(row.accountId, balance);
    return balance;
  });
}

/**
 * Compares the customer's balance after each row (`balances[i]` for `rows[i]`) with the balance
 * recorded in that row.
 */
export function compareBalances(
  rows: readonly BookRow[],
  balances: readonly bigint[],
): BalanceStatistics {
  if (balances.length !== rows.length) {
    throw new RangeError(`${balances.length} balances for ${rows.length} rows`);
  }
  let balancesExact = 0;
  let balanceOffMax = 0n;
  rows.forEach((row, index) => {
    const difference = balances[index]! - BigInt(row.recordedBalance);
    const off = difference < 0n ? -difference : difference;
    if (off === 0n) balancesExact += 1;
    if (off > balanceOffMax) balanceOffMax = off;
  });
  return { rows: rows.length, balancesExact, balanceOffMax };
}
