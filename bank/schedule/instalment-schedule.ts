import { max, min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';
import { indexOn } from '../interest/periods.ts';
import type { Agreement } from './agreement.ts';
import type { InterestAccrual } from './interest-accrual.ts';
import { type InstalmentRow, InstalmentRows, totalOf } from './rows.ts';
import type { DayRules } from './rule-versions.ts';
import type { ImportedState } from './start-options.ts';

/**
 * A loan's instalments, indexed from 0: those that have fallen due, and the planned sizes of the
 * rest.
 */
export class InstalmentSchedule {
  /**
   * The loan's agreement, updated by each rescheduling. Its `count`, `interestOnly` and `sizedOver`
   * include the instalments before the rescheduling.
   */
  agreement: Agreement;
  readonly rows = new InstalmentRows();
  /**
   * Planned amount of each instalment by index, in minor units. Valid only for those that are not
   * yet due.
   */
  sizes: bigint[] = [];
  /** Planned amount of the instalment that fell due last, in minor units. Resizing doesn't change it. */
  newestDueSize = 0n;
  /** Index of the next instalment to fall due. */
  next: number;
  /** Index of the oldest due instalment that is not fully paid. Equals `next` if all are paid. */
  oldestUnpaid: number;
  /**
   * Index of the effectively last instalment, which takes all remaining debt. It drops when the
   * final instalments are fully prepaid.
   */
  lastOpen: number;
  /** Principal of the instalments that are not yet due, including what is prepaid on them. */
  notDue: bigint;
  /** Amounts paid early on the instalments that are not yet due. */
  readonly prepaid = { principal: 0n, interest: 0n };
  /** True once a change of terms has rescheduled the instalments. */
  isRescheduled = false;
  readonly #interest: InterestAccrual;

  constructor(agreement: Agreement, interest: InterestAccrual, day: Day, principal: bigint) {
    this.agreement = agreement;
    this.#interest = interest;
    this.next = Math.max(0, indexOn(agreement, day));
    this.oldestUnpaid = this.next;
    this.lastOpen = agreement.count - 1;
    this.notDue = principal;
  }

  /** The instalments that have fallen due, from the oldest unpaid one on. Empty if all are paid. */
  get dueRows(): InstalmentRow[] {
    return this.rows.slice(this.oldestUnpaid, this.next);
  }

  /**
   * Whether an instalment's size includes its interest (annuity), instead of being principal only.
   */
  isLevel(index: number): boolean {
    return this.agreement.method === 'equal-instalments' && index >= this.agreement.interestOnly;
  }

  /** Returns an instalment's planned size, or 0 for an interest-only instalment. */
  sizeOf(index: number): bigint {
    return index < this.agreement.interestOnly ? 0n : (this.sizes[index] ?? 0n);
  }

  /**
   * Returns how much more principal can be prepaid on a future instalment, if `interest` is prepaid
   * on it too.
   */
  headroomOf(index: number, interest = 0n): bigint {
    const paid = this.rows.paidOn(index);
    const taken = this.isLevel(index) ? paid.interest + interest : 0n;
    return max(0n, this.sizeOf(index) - paid.principal - taken);
  }

  /** Puts an imported loan's overdue instalments before the planned ones. They get no late fee. */
  addArrears(arrears: ImportedState['arrears']): void {
    for (const row of arrears) {
      this.rows.push({ ...row, hasLateFee: true, paid: { principal: 0n, interest: 0n } });
      this.notDue -= row.principal;
    }
    const { count, sizedOver } = this.agreement;
    const counts = {
      count: count + arrears.length,
      sizedOver: sizedOver && sizedOver + arrears.length,
    };
    this.agreement = { ...this.agreement, ...counts };
    this.next = arrears.length;
    this.lastOpen += arrears.length;
    this.#interest.timetable.base = arrears.length;
  }

  /**
   * Makes the next instalment due on `day`, and fixes its principal and interest. Returns its
   * unpaid interest.
   */
  fallDue(day: Day, { prepaymentsMove }: DayRules): bigint {
    const { next: index, prepaid } = this;
    const row = this.rows.at(index);
    const { paid } = row;
    row.due = day;
    this.newestDueSize = this.sizeOf(index);
    const interest = this.#interest.endPeriod();
    const isLevel = this.isLevel(index);
    const movesMoney = prepaymentsMove && this.agreement.early === 'next';
    // If prepayments are rebalanced between instalments, treat the instalment as one total
    // including interest, whichever debts were prepaid.
    const hasInterest = isLevel || movesMoney;
    const size = this.sizeOf(index) + (movesMoney && !isLevel ? interest : 0n);
    if (movesMoney && index < this.lastOpen) this.rows.fill(index, size);
    prepaid.interest -= paid.interest;
    prepaid.principal -= paid.principal;
    // The last instalment takes all that is left. Any other is cut down to its size.
    row.interest = this.#interest.deferred - prepaid.interest;
    row.principal = this.notDue - prepaid.principal;
    if (index < this.lastOpen) {
      const headroom = size - paid.principal;
      const defers = isLevel && paid.principal > 0n && row.interest > headroom;
      if (hasInterest) row.interest = max(paid.interest, defers ? 0n : min(row.interest, headroom));
      const planned = hasInterest ? size - row.interest : size;
      row.principal = max(paid.principal, min(row.principal, planned));
    }
    this.#close(row);
    this.lastOpen = Math.max(this.lastOpen, this.next);
    return row.interest - paid.interest;
  }

  /**
   * Before a rescheduling, turns all prepayments into an extra, fully paid instalment due on `day`,
   * so that they no longer cover future ones. Returns false if there are none.
   */
  settlePrepaid(day: Day): boolean {
    const paid = { ...this.prepaid };
    this.rows.truncate(this.next);
    if (totalOf(paid) === 0n) return false;
    this.rows.push({ due: day, hasLateFee: false, ...paid, paid });
    Object.assign(this.prepaid, { principal: 0n, interest: 0n });
    this.#close(paid);
    return true;
  }

  /**
   * Advances to the next instalment, and deducts the principal and interest of the one that has
   * just fallen due from what is not yet due.
   */
  #close({ principal, interest }: InstalmentRow['paid']): void {
    this.#interest.deferred -= interest;
    this.notDue -= principal;
    this.next += 1;
  }
}
