/**
 * Maximum length of a linked chain. Its transfers have consecutive timestamps, so this also bounds
 * their distance.
 */
export const CHAIN_MAX = 8_190n;

/** Returns a transfer's accounts and amount. A negative `amount` swaps the accounts. */
export function signedSides(debit: bigint, credit: bigint, amount: bigint) {
  if (amount < 0n) return { debitAccountId: credit, creditAccountId: debit, amount: -amount };
  return { debitAccountId: debit, creditAccountId: credit, amount };
}
