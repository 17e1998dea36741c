import type { Day } from '../basics/dates.ts';
import type { Deposit } from '../deposits/deposit.ts';
import type { Loan } from '../loans/loan.ts';

/**
 * By product, the state of the daily interest totals at a cut-off: the last day accrued, and the
 * fraction of a minor unit carried forward.
 */
export type AccrualState = ReadonlyMap<number, { readonly through: Day; readonly carried: bigint }>;

/**
 * Returns the days, inclusive, between an account's last charged day and the last day that the
 * daily totals have accrued. `sign` is 1 if these days are accrued and not yet charged, and -1 if
 * they were charged ahead of the totals.
 */
export function accrualGap(charged: Day, totalled: Day): { first: Day; last: Day; sign: bigint } {
  if (totalled > charged) return { first: charged + 1, last: totalled, sign: 1n };
  return { first: totalled + 1, last: charged, sign: -1n };
}

/** Returns the last day that the daily totals have accrued for a loan or deposit. */
export function lastTotalled(accrued: AccrualState, { contract }: Loan | Deposit): Day {
  return Math.max(accrued.get(contract.product)?.through ?? 0, contract.firstDay - 1);
}
