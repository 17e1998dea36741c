// The ledger checks each debit separately, and refuses all debits while an account is overdrawn, or
// its holds and frozen amounts exceed its balance. The bank checks a loan order by its net effect
// instead.
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import type { Loan } from './loan.ts';

/**
 * Checks a chain's net effect on the current account, which has `free` available. Returns
 * `insufficient_funds` if it takes more, or else the chain, with debits flagged to overdraw where
 * needed. A chain that does not lower the balance is never refused.
 */
export function withinFunds(
  loan: Loan,
  free: bigint,
  transfers: readonly NewTransfer[],
): NewTransfer[] | BankError {
  const current = loan.account('current');
  let [left, isShort] = [free, false];
  for (const { debitAccountId, creditAccountId, amount } of transfers) {
    if (creditAccountId === current) left += amount;
    if (debitAccountId !== current) continue;
    left -= amount;
    isShort ||= amount > 0n && left < 0n;
  }
  if (left < 0n && left < free) return shortageOf(loan, free, -left, transfers[0]!);
  if (!isShort || left < free) return [...transfers];
  // Servers require no role for this flag if the chain's own credits cover the debits.
  return transfers.map((one) =>
    one.debitAccountId === current && one.amount > 0n
      ? { ...one, flags: (one.flags ?? 0) | TransferFlag.overdrawing }
      : one,
  );
}

/**
 * Returns an interest refund's transfers, flagged so that they pass even if the current account is
 * overdrawn. They must take no more from it than they credit.
 */
export async function fundedRefund(
  loan: Loan,
  refund: readonly NewTransfer[],
): Promise<NewTransfer[]> {
  if (refund.length === 0) return [];
  const funded = withinFunds(loan, (await loan.unreserved()).current, refund);
  if (funded instanceof BankError) throw funded;
  return funded;
}

function shortageOf(loan: Loan, free: bigint, lacking: bigint, head: NewTransfer): BankError {
  const text = (minor: bigint) => loan.institution.amountText(minor);
  const lacks = `the current account lacks ${text(lacking)} for that; have it paid in first`;
  const reversal = `repayment: what it left over goes back too, or later repayments would have paid more, and ${lacks}`;
  const messages: Record<number, string> = {
    [TransferCode.backdatedDraw]: `amount: later repayments would have paid this draw's interest, and ${lacks}`,
    [TransferCode.reversal]: reversal,
    [TransferCode.instalmentReversal]: reversal,
  };
  return new BankError(
    'insufficient_funds',
    messages[head.code % NUMBERED_CODES] ??
      (free < 0n
        ? `amount: the current account lacks ${text(lacking)} for that, since it is overdrawn or has an amount blocked; pay that in first`
        : `amount: more than the ${text(free)} that are free on the current account; pay it in, or repay less`),
  );
}
