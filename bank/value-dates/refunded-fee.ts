// A refunded fee counts from the days on which it was paid, so that it costs no overdraft interest.
import { min } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { findRow } from '../basics/find-row.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import type { DatedAmount } from '../interest/value-shifts.ts';
import type { Loan } from '../loans/loan.ts';
import { Overdraft } from '../overdrafts/overdraft.ts';
import { correctBooked } from './credit.ts';

/** A payment of fees. `amount` is the part that is not refunded yet, in minor units. */
interface Payment {
  readonly day: Day;
  amount: bigint;
}

/**
 * Corrects the borrower's overdraft, if there is one, for the fee refund with the order id `id`.
 * `chargedOn` is the day of the fee, if the refund names one. Idempotent. Returns the interest that was
 * refunded, in minor units.
 */
export async function correctForRefund(loan: Loan, id: bigint, chargedOn?: Day): Promise<bigint> {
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
  const rows = await Array.fromAsync(client.statement(fees, { to: refund.timestamp }));
  const unrefunded: Payment[] = [];
  let parts: DatedAmount[] = [];
  for (const row of rows) {
    if (row.code === TransferCode.payment && row.debitAccountId === current)
      unrefunded.push({
        day: await dayOfBooking(institution, unit, row.timestamp),
        amount: row.amount,
      });
    if (row.code !== TransferCode.feeRefunded || row.creditAccountId !== current) continue;
    if (row.id === refund.id) parts = takeFrom(unrefunded, row.amount, chargedOn);
    // An earlier refund may have named its fee, so it doesn't count against one that is named now.
    else if (chargedOn === undefined) takeFrom(unrefunded, row.amount, undefined);
  }
  if (parts.length === 0) return 0n;
  try {
    return (await correctBooked(institution, refund, parts, { isFeeRefund: true })).interest;
  } catch (error) {
    // The refund stands, also where the overdraft can't be corrected.
    if (error instanceof BankError && error.code === 'release_too_old') return 0n;
    throw error;
  }
}

/**
 * Deducts a refund from `payments`, and returns the parts that it gives back. It takes the first payments since
 * the fee was `chargedOn`, or else the newest. A payment of just the refund's amount comes before others.
 */
function takeFrom(
  payments: readonly Payment[],
  refund: bigint,
  chargedOn: Day | undefined,
): DatedAmount[] {
  const ordered =
    chargedOn === undefined
      ? payments.toReversed()
      : payments.filter(({ day }) => day >= chargedOn);
  const exact = ordered.find(({ amount }) => amount === refund);
  let left = refund;
  return (exact ? [exact] : ordered).flatMap((payment) => {
    const amount = min(left, payment.amount);
    payment.amount -= amount;
    left -= amount;
    return amount > 0n ? { day: payment.day, amount } : [];
  });
}
