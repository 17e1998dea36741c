// A refunded fee counts from the days on which it was paid, so that it costs no overdraft interest.
import { min } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { DatedAmount } from '../interest/value-shifts.ts';
import type { Loan } from '../loans/loan.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { correctBooked } from './credit.ts';

/**
 * Corrects the borrower's overdraft, if there is one, for the fee refund with the order id `id`.
 * Idempotent. Returns the interest that was refunded, in minor units.
 */
export async function correctForRefund(loan: Loan, id: bigint): Promise<bigint> {
  const { institution, party, unit } = loan;
  const { client } = institution;
  if ((await Overdraft.find(institution, await institution.present(), party)) === null) return 0n;
  const [fees, current] = [loan.account('feesDue'), loan.account('current')];
  const query = { code: TransferCode.feeRefunded, reversed: true };
  const refund = await findRow(
    client,
    fees,
    query,
    (row) => row.userData128 === id && row.creditAccountId === current,
  );
  if (refund === undefined) return 0n;
  const earlier = { code: TransferCode.payment, reversed: true, to: refund.timestamp };
  const payments = (await Array.fromAsync(client.statement(fees, earlier))).filter(
    (row) => row.debitAccountId === current,
  );
  // A payment of just this amount is the fee's. Otherwise the refund is for the newest payments.
  const own = payments.find(({ amount }) => amount === refund.amount);
  const parts: DatedAmount[] = [];
  let left = refund.amount;
  for (const payment of own ? [own] : payments) {
    const amount = min(left, payment.amount);
    if (amount > 0n)
      parts.push({ day: await dayOfBooking(institution, unit, payment.timestamp), amount });
    left -= amount;
  }
  if (parts.length === 0) return 0n;
  try {
    return (await correctBooked(institution, refund, parts)).interest;
  } catch (error) {
    // The refund stands, also where the overdraft can't be corrected.
    if (error instanceof BankError && ['written_off', 'release_too_old'].includes(error.code))
      return 0n;
    throw error;
  }
}
