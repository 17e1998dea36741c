import type { BookRow } from '../book/book.ts';

/**
 * Tells how the balances after each row agree with those that the bank recorded, in minor units.
 */
export interface BalanceStatistics {
  readonly rows: number;
  readonly balancesExact: number;
  /** The largest difference, without its sign. */
  readonly balanceOffMax: bigint;
}

/** Gives the amount that the bank owes the customer. */
export function customerBalance(account: { creditsPosted: bigint; debitsPosted: bigint }): bigint {
  return account.creditsPosted - account.debitsPosted;
}

/** Gives the amount that the row adds to its customer's balance. */
export function changeOf(row: BookRow): bigint {
  return BigInt(row.side === 'credit' ? row.amount : -row.amount);
}

/**
 * Gives the customer's balance after each row by plain addition, in the order of the book. Balances
 * begin with `opening`, by account number, or with zero.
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
 * Compares the customer's balance after each row, `balances[i]` for `rows[i]`, with the recorded
 * one.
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
