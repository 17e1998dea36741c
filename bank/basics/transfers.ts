/** Returns a transfer's accounts and amount. A negative `amount` swaps the accounts. */
export function signedSides(debit: bigint, credit: bigint, amount: bigint) {
  if (amount < 0n) return { debitAccountId: credit, creditAccountId: debit, amount: -amount };
  return { debitAccountId: debit, creditAccountId: credit, amount };
}
