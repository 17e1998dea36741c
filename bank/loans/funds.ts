// The ledger checks each debit separately, and refuses all debits while an account is overdrawn, or
// its holds and frozen amounts exceed its balance. The bank checks a command on a loan by the net
// effect of its transfers instead.
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { NUMBERED_CODES, TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import type { Loan } from './loan.ts';

/**
 * Checks the net effect of linked transfers on the borrower's current account, whose available
 * balance is `free`. Returns `insufficient_funds` if they take more than that and `allowance`. Otherwise returns the
 * transfers, with debits flagged to overdraw where they would fail individually. Transfers that
 * don't lower the balance overall are never refused.
 */
export function withinFunds(
  loan: Loan,
  free: bigint,
  transfers: readonly NewTransfer[],
  allowance = 0n,
): NewTransfer[] | BankError {
  const current = loan.account('current');
  let [left, isShort] = [free, false];
  for (const { debitAccountId, creditAccountId, amount } of transfers) {
    if (creditAccountId === current) left += amount;
    if (debitAccountId !== current) continue;
    left -= amount;
    isShort ||= amount > 0n && left < 0n;
  }
  if (left < -allowance && left < free) return shortageOf(loan, free, -left, transfers[0]!);
  if (!isShort || (left >= 0n && left < free)) return [...transfers];
  // Overdrawing normally needs a special role, but not if credits in the same chain cover the
  // debits.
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
  const reversal = `repayment: the reversal also debits the current account, for any unused part of this repayment or because later repayments would have paid more, but ${lacks}`;
  const messages: Record<number, string> = {
    [TransferCode.backdatedDraw]: `amount: later repayments would have paid this draw's interest, but ${lacks}`,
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
