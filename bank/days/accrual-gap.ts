import type { Day } from '../basics/dates.ts';
import type { Deposit } from '../deposits/deposit.ts';
import type { Loan } from '../loans/loan.ts';

/**
 * How far interest had been accrued at a day's cut-off, by product. It is accrued daily for a whole
 * product: `through` is the last day accrued, and `carried` the fraction of a minor unit left for
 * the next.
 */
export type AccrualState = ReadonlyMap<number, { readonly through: Day; readonly carried: bigint }>;

/**
 * Interest is accrued daily for a whole product, but charged per account. Returns the days,
 * inclusive, between an account's last `charged` day and its product's last accrued day
 * (`accrued`). `sign` is 1 if these days are accrued and not yet charged, and -1 if they are
 * charged and not yet accrued.
 */
export function accrualGap(charged: Day, accrued: Day): { first: Day; last: Day; sign: bigint } {
  if (accrued > charged) return { first: charged + 1, last: accrued, sign: 1n };
  return { first: accrued + 1, last: charged, sign: -1n };
}

/**
 * Returns the last day for which the daily interest accrual of a loan's or deposit's product is
 * booked, but at least the day before its contract began.
 */
export function lastAccruedDay(accrued: AccrualState, { contract }: Loan | Deposit): Day {
  return Math.max(accrued.get(contract.product)?.through ?? 0, contract.firstDay - 1);
}
