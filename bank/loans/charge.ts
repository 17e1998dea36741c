import assert from 'node:assert/strict';
import { type NewTransfer, TransferFlag } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { bookOnce, derivedId, type OnceKey, type OnceResult } from '../basics/derived-id.ts';
import { BankError } from '../basics/error.ts';
import type { BankState } from '../institution/institution.ts';
import { chargeableOf, endOfCharge, type Pricing, rounded } from '../interest/accrual.ts';
import { roundingOn, type Terms } from '../interest/terms.ts';
import { type ChargeState, chargedSoFar, userDataOf } from './charged.ts';
import type { Facility } from './facility.ts';
import { fundedRefund } from './funds.ts';
import type { Loan, LoanBalances } from './loan.ts';
import type { ChargeBasis } from './uncharged.ts';

/**
 * An interest charge on a credit line: `amount` minor units, which may be negative, for the days
 * from `first` to `next.through`. `next` is the state from which the following charge continues.
 */
export interface InterestCharge {
  readonly first: Day;
  readonly amount: bigint;
  readonly next: ChargeState;
}

/**
 * Charges a credit line's interest up to the closed day `last`. Returns the number of charges that
 * this call booked. A charge's id derives from its first day, so concurrent callers neither charge
 * a day twice nor skip one.
 */
export async function chargeThrough(
  uncharged: ChargeBasis,
  last: Day,
  { terms }: BankState,
): Promise<number> {
  const { loan, principal } = uncharged;
  const { institution, contract } = loan;
  let { charged } = uncharged;
  let count = 0;
  // The caller may have read the open day before the institution's first day was corrected.
  if (charged.through < last && !institution.hasClosed(last))
    await institution.controlRecords.closed(last);
  while (charged.through < last) {
    const due = chargeAfter({ ...uncharged, charged }, last, terms);
    const { first, amount, next } = due;
    const booked = await bookCharge(uncharged, due).catch((error: unknown) => {
      // A repaid loan's accounts may be closed. That loses nothing if no interest is left to
      // charge.
      const later = chargeableOf(terms, contract, principal, next.through + 1, last);
      if (isLoanRefusal(error) && amount === 0n && later === 0n) return null;
      throw error;
    });
    if (booked === null) break;
    if (booked === 'created') count += 1;
    charged = booked === 'differs' ? (await chargedSoFar([loan]))[0]! : next;
    if (charged.through < first)
      throw new BankError(
        'refused',
        `something else has the id of ${chargeKeyOf(loan, first).name}`,
      );
  }
  return count;
}

/**
 * Whether an error means that the ledger refuses bookings on this one loan, so that work on other
 * loans can go on.
 */
export function isLoanRefusal(error: unknown): error is BankError {
  return error instanceof BankError && ['refused', 'account_blocked'].includes(error.code);
}

/**
 * Returns the transfers that book an interest charge, with a refund if it is negative. The first
 * transfer's id derives from the charge's first day, so it can be booked only once.
 */
export function transfersOfCharge(
  loan: Loan,
  { first, amount, next }: InterestCharge,
): NewTransfer[] {
  const [due, accrued] = [loan.account('interestDue'), loan.institution.own('accrued')];
  const charge = loan.transfer(TransferCode.charge, due, accrued, amount < 0n ? 0n : amount);
  const id = derivedId(first, chargeKeyOf(loan, first).name, 0);
  return [
    { ...charge, ...userDataOf(first, next), id },
    ...(amount < 0n ? refundOf(loan, accrued, -amount) : []),
  ];
}

async function bookCharge(
  { loan, interestDue }: ChargeBasis,
  due: InterestCharge,
): Promise<OnceResult> {
  const once = chargeKeyOf(loan, due.first);
  const [charge, ...refund] = transfersOfCharge(loan, due);
  const block = blockOn(once.name, [charge!], [interestDue]);
  if (block !== null) throw block;
  return bookOnce(loan.institution, once, charge!, await fundedRefund(loan, refund));
}

/**
 * Returns the idempotency key of a loan's interest charge that starts on day `first`. Stored ids
 * derive from it, so never change the name.
 */
function chargeKeyOf(loan: Loan, first: Day): OnceKey {
  const name = `the charge of account ${loan.account('principal')}`;
  return { day: first, name, account: loan.account('interestDue') };
}

/** Computes a credit line's outstanding interest charges up to day `last`, without booking them. */
export function chargesDue(
  uncharged: ChargeBasis,
  last: Day,
  terms: readonly Terms[],
): InterestCharge[] {
  const charges: InterestCharge[] = [];
  for (let { charged } = uncharged; charged.through < last; charged = charges.at(-1)!.next)
    charges.push(chargeAfter({ ...uncharged, charged }, last, terms));
  return charges;
}

/**
 * Returns a credit line's balances after the interest `charges`. Negative interest first cancels
 * the interest that is due, and the rest is credited to the current account.
 */
export function afterCharges(
  balances: LoanBalances,
  charges: readonly InterestCharge[],
): LoanBalances {
  let { interest, current } = balances;
  for (const { amount } of charges) {
    interest += amount;
    if (interest < 0n) [interest, current] = [0n, current - interest];
  }
  return { ...balances, interest, current };
}

/**
 * Computes the next interest charge of a credit line or overdraft. It ends before the next due day,
 * or on `last`.
 */
export function chargeAfter(
  {
    loan: { contract },
    principal,
    charged,
  }: Pick<ChargeBasis, 'principal' | 'charged'> & { readonly loan: { readonly contract: Pricing } },
  last: Day,
  terms: readonly Terms[],
): InterestCharge {
  const first = charged.through + 1;
  const through = endOfCharge(contract, first, last);
  const { amount, carried, dropped } = rounded(
    charged.carried + chargeableOf(terms, contract, principal, first, through),
    roundingOn(terms, contract.product, through),
  );
  assert(
    first <= through && through <= last,
    'a charge covers no day, or a day that is not closed',
  );
  return { first, amount, next: { through, carried, dropped: charged.dropped + dropped } };
}

/**
 * Returns the transfers that refund negative or overcharged interest from the account `from` to the
 * current account, and pay any due interest from it.
 */
export function refundOf(loan: Facility, from: bigint, amount: bigint): NewTransfer[] {
  const current = loan.account('current');
  return [
    loan.transfer(TransferCode.refund, from, current, amount),
    {
      ...loan.transfer(TransferCode.payment, current, loan.account('interestDue'), amount),
      flags: TransferFlag.balancingCredit,
    },
  ];
}
