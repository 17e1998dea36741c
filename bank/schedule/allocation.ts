// Payment allocation (the payment waterfall): which debts of an instalment loan a repayment pays.
import assert from 'node:assert/strict';
import { min, sum } from '../basics/bigint.ts';
import { DEBTS, type Debt, type Debts } from '../interest/terms.ts';
import type { AmortizationState } from './amortization-state.ts';
import { capSuspended } from './late-charges.ts';
import { type InstalmentRow, totalOf } from './rows.ts';

/**
 * Allocates a repayment, and returns how much went to each debt. Any excess is not taken. The order
 * is:
 * 1. ordinary fees, if the agreement's payment order (`repayment`) begins with fees;
 * 2. due instalments, oldest first, each in the agreement's order of interest and principal;
 * 3. ordinary fees otherwise, also if that order has them in the middle;
 * 4. late fees and penalty interest (versions 1 and 2 of the loan rules pay them with other fees);
 * 5. instalments that are not yet due.
 */
export function allocatePayment(loan: AmortizationState, amount: bigint): Debts {
  const before = { ...loan.paid };
  const withLate = !loan.rules.lateChargesPaidLast;
  const feesFirst = loan.schedule.agreement.repayment[0] === 'fees';
  let left = feesFirst ? payFees(loan, amount, withLate) : amount;
  left = payDue(loan, left);
  left = payFees(loan, left, withLate);
  left = payFees(loan, left, true);
  if (left > 0n) left = prepay(loan, left);
  capSuspended(loan);
  const since = (debt: Debt) => loan.paid[debt] - before[debt];
  assert(sum(DEBTS.map(since)) === amount - left, 'the allocation differs from the amount taken');
  assert(left >= min(amount, 0n), 'more is taken than was offered');
  return { fees: since('fees'), interest: since('interest'), principal: since('principal') };
}

/**
 * Takes back money that has paid late fees and penalty interest, and pays overdue instalments with
 * it, so that those charges cause no new arrears. The charges are owed again.
 */
export function reclaimLateCharges(loan: AmortizationState): void {
  reallocate(loan, 'fees', loan.fees.reclaim(loan.due));
}

/**
 * Takes back money that has prepaid the last instalments, and pays overdue instalments with it. So
 * a borrower who has paid all that the schedule has asked for so far is never in arrears.
 */
export function reclaimPrepayments(loan: AmortizationState): void {
  const { schedule } = loan;
  if (schedule.agreement.early !== 'last' || schedule.prepaid.principal === 0n) return;
  deferRemainder(loan);
  const amount = min(loan.due, schedule.prepaid.principal);
  // Prepayments fill the instalments from the end, so the earliest one has the newest money.
  for (let index = schedule.next, left = amount; left > 0n; index += 1) {
    const taken = min(left, schedule.rows.paidOn(index).principal);
    if (taken === 0n) continue;
    schedule.rows.at(index).paid.principal -= taken;
    schedule.lastOpen = Math.max(schedule.lastOpen, index);
    left -= taken;
  }
  schedule.prepaid.principal -= amount;
  reallocate(loan, 'principal', amount);
}

/**
 * Cuts the newest due instalment down to its planned size. While the later ones were prepaid it
 * counted as the last, and took all remaining debt, such as a rounding remainder. The borrower expects
 * to pay that excess at the end.
 */
function deferRemainder(loan: AmortizationState): void {
  const { schedule } = loan;
  const index = schedule.next - 1;
  const [row, size] = [schedule.rows.at(index), schedule.newestDueSize];
  const excess = row.principal + (schedule.isLevel(index) ? row.interest : 0n) - size;
  const remainder = min(excess, row.principal - row.paid.principal);
  if (size === 0n || remainder <= 0n) return;
  row.principal -= remainder;
  schedule.notDue += remainder;
  payDue(loan, 0n);
}

/** Makes `amount` of a paid debt owed again, and pays the due instalments with that money. */
function reallocate(loan: AmortizationState, from: Debt, amount: bigint): void {
  if (amount === 0n) return;
  const before = { ...loan.paid };
  loan.owed[from] += amount;
  loan.paid[from] -= amount;
  payDue(loan, amount);
  capSuspended(loan);
  for (const debt of DEBTS) loan.reallocated[debt] += loan.paid[debt] - before[debt];
}

/**
 * Pays the due instalments, oldest first and each in full before the next. Returns the unused
 * amount. Call it with 0 after instalments have changed, to find the oldest unpaid one again.
 */
export function payDue(loan: AmortizationState, amount: bigint): bigint {
  const { schedule } = loan;
  let left = amount;
  for (; schedule.oldestUnpaid < schedule.next; schedule.oldestUnpaid += 1) {
    const { principal, interest, paid } = schedule.rows.at(schedule.oldestUnpaid);
    const open = { interest: interest - paid.interest, principal: principal - paid.principal };
    const taken = payInto(loan, paid, left, open);
    loan.owed.interest -= taken.interest;
    left -= totalOf(taken);
    if (paid.interest < interest || paid.principal < principal) return left;
  }
  loan.lateness.endArrears();
  return left;
}

/** Pays ordinary fees, and late charges too if `withLate`. Returns the unused amount. */
function payFees(loan: AmortizationState, amount: bigint, withLate: boolean): bigint {
  const paid = loan.owed.fees === 0n ? 0n : loan.fees.pay(amount, withLate);
  loan.owed.fees -= paid;
  loan.paid.fees += paid;
  return amount - paid;
}

/**
 * Prepays instalments that are not yet due, starting with the next or with the last one, as the
 * agreement says. Interest can be prepaid only as far as it has accrued, and goes to the first
 * instalment that is not fully prepaid. Returns the unused amount.
 */
function prepay(loan: AmortizationState, amount: bigint): bigint {
  const { schedule, owed } = loan;
  const { lastOpen, prepaid } = schedule;
  const fromEnd = schedule.agreement.early === 'last';
  const isFull = (index: number) => schedule.headroomOf(index) === 0n;
  let [first, left] = [schedule.next, amount];
  while (first < lastOpen && schedule.sizeOf(first) > 0n && isFull(first)) first += 1;
  for (let i = 0; i <= lastOpen - first && left > 0n; i += 1) {
    const index = fromEnd ? lastOpen - i : first + i;
    const interest = index === first && !wouldDeferInterest(loan, amount) ? loan.accruedNotDue : 0n;
    const headroom = i === lastOpen - first ? owed.principal : schedule.headroomOf(index, interest);
    const principal = min(owed.principal, headroom);
    if (interest + principal === 0n) continue;
    const taken = payInto(loan, schedule.rows.at(index).paid, left, { interest, principal });
    prepaid.interest += taken.interest;
    prepaid.principal += taken.principal;
    left -= totalOf(taken);
  }
  while (fromEnd && schedule.lastOpen > first && isFull(schedule.lastOpen)) schedule.lastOpen -= 1;
  return left;
}

/**
 * Whether a prepayment should go to principal only, not to accrued interest. True if it fits into
 * the unpaid rest of a partly prepaid instalment, and that rest is too small for the instalment's
 * interest. That interest moves to a later instalment, so prepaying it would cost the borrower more
 * than paying on the due day.
 */
function wouldDeferInterest(loan: AmortizationState, amount: bigint): boolean {
  const { schedule, owed } = loan;
  if (schedule.agreement.early !== 'next' || !loan.rules.prepaymentsMove) return false;
  const { exact, timetable, rate } = loan.interest;
  let { exactAccrued, deferred, adjustment } = loan.interest;
  let [from, unpaid] = [loan.day, -totalOf(schedule.prepaid)];
  deferred -= schedule.prepaid.interest;
  // Skip the instalments that earlier prepayments cover. Their interest moves to later instalments.
  for (let i = schedule.next; i < schedule.lastOpen && unpaid < 0n; i += 1) {
    const due = timetable.dueOf(i);
    exactAccrued += timetable.costOf(rate, from, due) * owed.principal;
    const interest = exact.round(exactAccrued);
    deferred += interest;
    unpaid += schedule.sizeOf(i) + (schedule.isLevel(i) ? 0n : interest + adjustment);
    const hasPrincipal = schedule.isLevel(i) && schedule.rows.paidOn(i).principal !== 0n;
    if (hasPrincipal && amount <= unpaid) return deferred > unpaid && amount <= owed.principal;
    [from, exactAccrued, adjustment] = [due, exact.carried(exactAccrued), 0n];
  }
  return false;
}

type Split = InstalmentRow['paid'];

/**
 * Pays one instalment's outstanding principal and interest (`open`) from `amount`, in the
 * agreement's order. Adds the payment to the instalment's `paid`, and returns it.
 */
function payInto(loan: AmortizationState, paid: Split, amount: bigint, open: Split): Split {
  const taken = { principal: 0n, interest: 0n };
  for (const debt of loan.schedule.agreement.repayment) {
    if (debt === 'fees') continue;
    const part = min(amount - totalOf(taken), open[debt]);
    for (const total of [taken, paid, loan.paid]) total[debt] += part;
  }
  loan.owed.principal -= taken.principal;
  return taken;
}
