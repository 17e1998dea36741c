// Replans the instalments that are not yet due, after a new rate or new terms.
import { max, min } from '../basics/bigint.ts';
import { timingFrom } from '../interest/periods.ts';
import { payDue } from './allocation.ts';
import type { AmortizationState } from './amortization-state.ts';
import type { Change } from './change.ts';
import type { InstalmentSchedule } from './instalment-schedule.ts';
import { capSuspended } from './late-charges.ts';
import { totalOf } from './rows.ts';
import { balanceAfter, keptSizesOf, type OpenDebt, sizesOf } from './size.ts';

/**
 * Recomputes the amounts of the instalments that are not yet due, ignoring prepayments. `kept`
 * fixes the amounts of the first ones. `wanted`, unless 0, is an imported loan's existing
 * instalment, which is kept if it fits the debt.
 */
export function resize(loan: AmortizationState, wanted = 0n, kept: readonly bigint[] = []): void {
  const { schedule, interest } = loan;
  const { agreement, next, notDue: principal, isRescheduled: isSpread } = schedule;
  const { exact, timetable } = interest;
  const costs: bigint[] = [];
  const start = {
    principal,
    deferred: interest.deferred,
    carried: interest.exactCarried,
    isSpread,
  };
  let [from, soFar] = [loan.day, interest.periodRate];
  for (let i = next; i < agreement.count; i += 1) {
    const due = timetable.dueOf(i);
    const period = i === next ? undefined : i - timetable.base;
    const cost = soFar + timetable.costOf(interest.rate, from, due, period);
    if (i >= agreement.interestOnly) costs.push(cost);
    else {
      start.carried = exact.carried(principal * cost + start.carried);
      // After a rescheduling, an interest-only instalment pays the deferred interest, so later ones
      // need not.
      if (isSpread) start.deferred = 0n;
    }
    [from, soFar] = [due, 0n];
  }
  let rest: OpenDebt = start;
  for (const size of kept)
    rest = { ...rest, ...balanceAfter(exact, rest, costs.splice(0, 1), size) };
  const sizes = kept.concat(
    keptSizesOf(agreement, exact, rest, costs, wanted, loan.owed.principal) ??
      sizesOf(agreement, exact, rest, costs, loan.rules.instalmentsMayRise),
  );
  schedule.sizes = [...Array<bigint>(agreement.count - sizes.length).fill(0n), ...sizes];
}

/**
 * Sets the yearly interest rate, in millionths, from today on. Equal instalments are resized for
 * it.
 */
export function changeRate(loan: AmortizationState, rate: number): void {
  const { agreement, next, sizes } = loan.schedule;
  const was = loan.interest.rate;
  loan.interest.rate = rate;
  if (rate === was || agreement.method !== 'equal-instalments' || next >= agreement.count) return;
  resize(loan);
  // Late payments have grown the last instalment, and a lower rate must not bring that debt
  // forward.
  if (rate < was && loan.rules.rateCutNeverRaises) boundSizes(loan.schedule, sizes, min);
}

/**
 * Reschedules a loan: applies `change` to the due days, number and amounts of the remaining
 * instalments. With `keepsPrepayments`, prepaid instalments stay prepaid, unless the change spreads
 * the prepayments. Without it, they only reduce the debt that is rescheduled.
 */
export function reschedule(loan: AmortizationState, change: Change, keepsPrepayments: boolean) {
  const { schedule, interest } = loan;
  const { timetable } = interest;
  const mayKeep = keepsPrepayments && !change.lowersInstalment;
  // With a new number of instalments, prepayments of the final ones can't be kept, and lower the
  // balloon instead.
  const isRecounted = change.count !== undefined && schedule.agreement.early === 'last';
  if (mayKeep && isRecounted) lowerBalloon(schedule);
  const keeps = mayKeep && !isRecounted && totalOf(schedule.prepaid) > 0n;

  // How many instalments are left, and when they are due.
  const { count, interestOnly, sizedOver } = schedule.agreement;
  const end = change.lowersInstalment || keeps ? count : schedule.lastOpen + 1;
  const left = change.count ?? Math.max(1, end - schedule.next);
  const paidFromEnd = keeps ? Math.max(0, count - 1 - schedule.lastOpen) : 0;
  const covered = keeps ? coveredSizes(schedule).slice(0, left - 1) : [];
  const withoutPrincipal = Math.min(Math.max(0, interestOnly - schedule.next), left - 1);
  const firstNumber = schedule.next - timetable.base + 1 + (change.holiday ?? 0);
  const shifted = timingFrom(timetable.timing, firstNumber);
  const { start, every, step } = shifted;
  const timing =
    change.nextDue === undefined ? shifted : { start, every, step, firstDue: change.nextDue };

  // Close the old plan.
  if (change.withoutInterest) timetable.pause(loan.nextDue, shifted.firstDue!);
  if (change.arrears !== undefined) deferArrears(loan, change.arrears === 'capitalise');
  if (keeps) schedule.rows.endWith(schedule.next + left - 1);
  else if (schedule.settlePrepaid(loan.day)) payDue(loan, 0n);

  // Begin the new plan.
  const { next, sizes } = schedule;
  interest.restartPeriod(interest.deferred);
  timetable.timing = { ...timing, count: left };
  timetable.base = next;
  schedule.lastOpen = next + left - 1 - paidFromEnd;
  schedule.isRescheduled = true;
  schedule.agreement = {
    ...schedule.agreement,
    count: next + left,
    interestOnly: next + withoutPrincipal,
    sizedOver: sizedOver && next + left + sizedOver - count,
  };
  resize(loan, 0n, covered);
  // If only the due days move, no instalment may shrink. Otherwise the interest saved by prepaying
  // would be spread over all of them, instead of lowering the last.
  const onlyMoves = keeps || (mayKeep && change.holiday !== undefined);
  if (onlyMoves && change.count === undefined) boundSizes(schedule, sizes, max);
}

/**
 * Sets each future instalment, except the last, to the `min` or `max` of its new and its `old`
 * size.
 */
function boundSizes(schedule: InstalmentSchedule, old: readonly bigint[], pick: typeof min): void {
  const { next, agreement, sizes } = schedule;
  for (let i = next; i < agreement.count - 1; i += 1) sizes[i] = pick(sizes[i]!, old[i]!);
}

/**
 * Moves the unpaid part of overdue instalments to the future ones. An instalment of today stays
 * due.
 */
function deferArrears(loan: AmortizationState, capitalises: boolean): void {
  for (const row of loan.schedule.dueRows) {
    if (row.due === loan.day) continue;
    const interest = row.interest - row.paid.interest;
    const added = capitalises ? interest : 0n;
    loan.owed.interest -= interest;
    loan.owed.principal += added;
    loan.capitalised += added;
    loan.schedule.notDue += row.principal - row.paid.principal + added;
    loan.interest.deferred += interest - added;
    Object.assign(row, row.paid);
  }
  payDue(loan, 0n);
  capSuspended(loan);
}

/**
 * Returns the amounts of the next annuity instalments that are fully prepaid, so that a
 * rescheduling can keep them.
 */
function coveredSizes(schedule: InstalmentSchedule): bigint[] {
  if (schedule.agreement.early !== 'next' || !schedule.isLevel(schedule.next)) return [];
  const sizes: bigint[] = [];
  let left = totalOf(schedule.prepaid);
  for (const size of schedule.sizes.slice(schedule.next, schedule.lastOpen)) {
    left -= size;
    if (left >= 0n) sizes.push(size);
  }
  return sizes;
}

/**
 * Lowers the balloon by the principal that was prepaid on the final instalments. A balloon that
 * results from a longer amortization term (`sizedOver`) becomes an explicit one.
 */
function lowerBalloon(schedule: InstalmentSchedule): void {
  const { agreement, prepaid } = schedule;
  const { count, sizedOver, balloon } = agreement;
  if (prepaid.principal === 0n) return;
  const whole = sizedOver > 0 ? schedule.sizeOf(count - 1) - schedule.sizeOf(count - 2) : balloon;
  schedule.agreement = { ...agreement, sizedOver: 0, balloon: max(0n, whole - prepaid.principal) };
}
