/**
 * This folder works out instalment loans, without I/O. No schedule is stored: a `Course` is given the
 * agreement, the rates, and then the payout, fees and payments in the order of their days, and tells
 * what is owed and due. So a backdated or reversed payment needs no rules of its own. The loan is
 * simply worked out again. docs/develop/loans.md states the rules for users.
 *
 * What a course says of a day rests only on the rates of earlier days. These are closed, so a booking
 * never stops agreeing with it.
 */
import type { Day } from '../basics/dates.ts';
import type { Period } from '../interest/day-count.ts';
import { dueDay, indexOn, periodAt } from '../interest/periods.ts';
import type { Debt } from '../interest/terms.ts';
import type { Agreement, Rate } from './agreement.ts';
import { ExactInterest } from './exact.ts';
import { max, min, sizesOf } from './size.ts';

export type Debts = Record<Debt, bigint>;

export interface Instalment {
  readonly due: Day;
  readonly principal: bigint;
  readonly interest: bigint;
  /** This much of the two together is paid. */
  readonly paid: bigint;
}

/** Principal and interest are known once the instalment has fallen due. */
interface Row {
  principal: bigint;
  interest: bigint;
  readonly paid: { principal: bigint; interest: bigint };
}

/**
 * On a due day on which nothing is unpaid or paid ahead, this and the principal are all that later
 * instalments rest on.
 */
export interface Checkpoint {
  /** The coming instalments have this size, apart from the last and those of interest alone. */
  readonly size: bigint;
  /** The rounding `carry` has left these parts. */
  readonly carried: bigint;
}

export class Course {
  /** `interest` is what has fallen due and is not paid. */
  readonly owed: Debts = { fees: 0n, interest: 0n, principal: 0n };
  readonly paid: Debts = { fees: 0n, interest: 0n, principal: 0n };
  readonly #agreement: Agreement;
  readonly #exact: ExactInterest;
  /** These rates are yet to begin, in order. */
  readonly #rates: Rate[];
  #rate: number;
  readonly #revisedOn: Day;
  /** The instalments that are not due have these sizes, by their index. */
  #sizes: bigint[] = [];
  /** A row is made when it falls due or is paid ahead. */
  readonly #rows: (Row | undefined)[] = [];
  /** Interest is counted for the days before this one. */
  #day: Day;
  /** These are the running period, the oldest instalment that is not paid, and the last open one. */
  #index: number;
  #oldest: number;
  #end: number;
  #period: Period;
  /** The running period has cost this many parts so far: the loan, and one minor unit. */
  #parts = 0n;
  #cost = 0n;
  /** The running period began with this many parts. */
  #carried: bigint;
  /** Ended periods have left this interest to a later instalment. */
  #waiting = 0n;
  /** Instalments that are not due have this much principal left to share, with what is paid on them. */
  #notDue: bigint;
  readonly #ahead = { principal: 0n, interest: 0n };

  /**
   * `rates` ascend by day. The principal is paid out on the day, unless the course goes on from a
   * checkpoint. Such a one can tell and pay what is due, but must not be paid ahead or finished.
   *
   * Before `revisedOn` the rules are those of release 0.3.0, by which the loan may have been charged:
   * instalments never rise, and money stays with the instalment that it has filled.
   */
  constructor(
    agreement: Agreement,
    rates: readonly Rate[],
    day: Day,
    principal: bigint,
    checkpoint: Checkpoint | null = null,
    revisedOn: Day = 0,
  ) {
    this.#revisedOn = revisedOn;
    this.#agreement = agreement;
    this.#exact = new ExactInterest(agreement);
    // A rate of the checkpoint's own day was yet to change the instalment.
    const last = checkpoint === null ? day : day - 1;
    this.#rate = rates.findLast(({ from }) => from <= last)!.rate;
    this.#rates = rates.filter(({ from }) => from > last);
    this.#day = day;
    this.#index = indexOn(agreement, day);
    this.#oldest = this.#index;
    this.#end = agreement.count - 1;
    this.#period = periodAt(agreement, this.#index);
    this.owed.principal = principal;
    this.#notDue = principal;
    this.#carried = checkpoint?.carried ?? 0n;
    this.#parts = this.#carried;
    if (checkpoint === null) this.#resize();
    else this.#sizes = Array<bigint>(agreement.count).fill(checkpoint.size);
  }

  /** This is the interest up to today that has neither fallen due nor been paid. */
  get running(): bigint {
    return this.#exact.round(this.#parts) + this.#waiting - this.#ahead.interest;
  }

  /** This amount ends the loan today. */
  get payOff(): bigint {
    const { fees, interest, principal } = this.owed;
    return fees + interest + principal + this.running;
  }

  /** Instalments that have fallen due, today's too, lack this much. */
  get due(): bigint {
    return this.owed.interest + this.owed.principal - this.#notDue + this.#ahead.principal;
  }

  /** This much can be collected: fees and what is due, and after the last due day all that is owed. */
  get payable(): bigint {
    return this.#index < this.#agreement.count ? this.due + this.owed.fees : this.payOff;
  }

  /** The oldest instalment that is not paid fell due on this day. */
  get unpaidSince(): Day | null {
    return this.#oldest < this.#index ? dueDay(this.#agreement, this.#oldest + 1) : null;
  }

  get checkpoint(): Checkpoint | null {
    const isClear = this.due + this.owed.fees + this.#waiting === 0n;
    const isOnPlan = this.#rows.length <= this.#index && this.#day === this.#period.start;
    const coming = this.#sizes.slice(Math.max(this.#index, this.#agreement.interestOnly), -1);
    const holds = isClear && isOnPlan && coming[0] === coming.at(-1);
    return holds ? { size: coming[0] ?? 0n, carried: this.#parts } : null;
  }

  /** Counts the interest of the days before this one, and lets instalments fall due up to and on it. */
  advanceTo(day: Day): void {
    while (this.#day < day) {
      this.#takeRates();
      const to = Math.min(day, this.#period.end, this.#rates[0]?.from ?? day);
      const cost = this.#exact.cost(this.#rate, this.#period, this.#day, to);
      this.#cost += cost;
      this.#parts += cost * this.owed.principal;
      this.#day = to;
      if (to === this.#period.end) this.#fallDue();
    }
  }

  chargeFee(amount: bigint): void {
    this.owed.fees += amount;
  }

  /** Gives what the amount has paid. What is more than the whole debt pays nothing. */
  pay(amount: bigint): Debts {
    const before = { ...this.paid };
    const feesFirst = this.#agreement.repayment[0] === 'fees';
    let left = feesFirst ? this.#payFees(amount) : amount;
    left = this.#payDue(left);
    left = this.#payFees(left);
    if (left > 0n) this.#payEarly(left);
    const since = (debt: Debt) => this.paid[debt] - before[debt];
    return { fees: since('fees'), interest: since('interest'), principal: since('principal') };
  }

  /**
   * Gives all instalments, supposing that what is due is paid today and all else on its due day. The
   * course is at its end afterwards. Interest after the last due day has further rows.
   */
  finish(): Instalment[] {
    const paidOn = (i: number) => this.#row(i).paid.principal + this.#row(i).paid.interest;
    const paid = Array.from({ length: this.#index }, (_, i) => paidOn(i));
    const { count } = this.#agreement;
    this.#payDue(this.due);
    while (this.#index < count || this.running + this.#ahead.interest > 0n) {
      this.advanceTo(this.#period.end);
      paid.push(paidOn(this.#index - 1));
      this.#payDue(this.due);
    }
    const all = Array.from({ length: this.#index }, (_, i) => {
      const { principal, interest } = this.#row(i);
      return { due: dueDay(this.#agreement, i + 1), principal, interest, paid: paid[i]! };
    });
    return all.filter(({ interest }, i) => i < count || interest > 0n);
  }

  #row(index: number): Row {
    this.#rows[index] ??= { principal: 0n, interest: 0n, paid: { principal: 0n, interest: 0n } };
    return this.#rows[index];
  }

  /** True if the instalment's size includes its interest. */
  #isLevel(index: number): boolean {
    const { method, interestOnly } = this.#agreement;
    return method === 'equal-instalments' && index >= interestOnly;
  }

  #sizeOf(index: number): bigint {
    return index < this.#agreement.interestOnly ? 0n : (this.#sizes[index] ?? 0n);
  }

  #takeRates(): void {
    const was = this.#rate;
    while ((this.#rates[0]?.from ?? Number.POSITIVE_INFINITY) <= this.#day)
      this.#rate = this.#rates.shift()!.rate;
    const isLevel = this.#agreement.method === 'equal-instalments';
    if (this.#rate !== was && isLevel && this.#index < this.#agreement.count) this.#resize();
  }

  /** What was paid ahead plays no part. */
  #resize(): void {
    const agreement = this.#agreement;
    const costs: bigint[] = [];
    const balance = { principal: this.#notDue, waiting: this.#waiting, carried: this.#carried };
    for (let i = this.#index; i < agreement.count; i += 1) {
      const period = periodAt(agreement, i);
      const [from, soFar] = i === this.#index ? [this.#day, this.#cost] : [period.start, 0n];
      const cost = soFar + this.#exact.cost(this.#rate, period, from, period.end);
      if (i >= agreement.interestOnly) costs.push(cost);
      else balance.carried = this.#exact.carried(balance.principal * cost + balance.carried);
    }
    const sizes = sizesOf(agreement, this.#exact, balance, costs, this.#day >= this.#revisedOn);
    this.#sizes = [...Array<bigint>(agreement.count - sizes.length).fill(0n), ...sizes];
  }

  #fallDue(): void {
    const index = this.#index;
    const row = this.#row(index);
    const { paid } = row;
    const interest = this.#exact.round(this.#parts);
    this.#waiting += interest;
    const isLevel = this.#isLevel(index);
    const movesMoney = this.#agreement.early === 'next' && this.#day > this.#revisedOn;
    // With its interest the instalment is one amount, whichever debts an early payment has paid.
    const hasInterest = isLevel || movesMoney;
    const size = this.#sizeOf(index) + (movesMoney && !isLevel ? interest : 0n);
    if (movesMoney && index < this.#end) this.#fill(index, size);
    this.#ahead.interest -= paid.interest;
    this.#ahead.principal -= paid.principal;
    row.interest = this.#waiting - this.#ahead.interest;
    row.principal = this.#notDue - this.#ahead.principal;
    if (index < this.#end) {
      const room = size - paid.principal;
      const waits = isLevel && paid.principal > 0n && row.interest > room;
      if (hasInterest) row.interest = max(paid.interest, waits ? 0n : min(row.interest, room));
      row.principal = max(
        paid.principal,
        min(row.principal, hasInterest ? size - row.interest : size),
      );
    }
    this.#waiting -= row.interest;
    this.#notDue -= row.principal;
    this.owed.interest += row.interest - paid.interest;
    this.#carried = this.#exact.carried(this.#parts);
    this.#parts = this.#carried;
    this.#cost = 0n;
    this.#index += 1;
    this.#end = Math.max(this.#end, this.#index);
    this.#period = periodAt(this.#agreement, this.#index);
    this.#payDue(0n);
  }

  /**
   * Early payments went to instalments whose final sizes were not known. One that falls due passes its
   * surplus to the next, or takes what it lacks from later ones, the farthest first.
   */
  #fill(index: number, size: bigint): void {
    const { paid } = this.#row(index);
    const lack = () => size - paid.principal - paid.interest;
    for (const debt of ['principal', 'interest'] as const) {
      const take = (from: number, amount: bigint) => {
        paid[debt] += amount;
        this.#row(from).paid[debt] -= amount;
      };
      if (lack() < 0n) take(index + 1, max(lack(), -paid[debt]));
      for (let i = this.#rows.length - 1; i > index && lack() > 0n; i -= 1)
        take(i, min(lack(), this.#row(i).paid[debt]));
    }
  }

  #payFees(amount: bigint): bigint {
    const paid = min(amount, this.owed.fees);
    this.owed.fees -= paid;
    this.paid.fees += paid;
    return amount - paid;
  }

  /** The oldest instalment is paid first, and each in full before the next. Gives what is left. */
  #payDue(amount: bigint): bigint {
    let left = amount;
    for (; this.#oldest < this.#index; this.#oldest += 1) {
      const row = this.#row(this.#oldest);
      const [interest, before] = [row.interest - row.paid.interest, row.paid.interest];
      left = this.#payInto(row, left, { interest, principal: row.principal - row.paid.principal });
      this.owed.interest -= row.paid.interest - before;
      if (row.paid.interest < row.interest || row.paid.principal < row.principal) break;
    }
    return left;
  }

  /** Only the first open instalment takes interest, and only that up to today. */
  #payEarly(amount: bigint): void {
    const isLast = this.#agreement.early === 'last';
    let first = this.#index;
    while (first < this.#end && this.#sizeOf(first) > 0n && this.#roomIn(first, 0n) === 0n)
      first += 1;
    const most = this.#end - first;
    for (let i = 0, left = amount; i <= most && left > 0n; i += 1) {
      const index = isLast ? this.#end - i : first + i;
      const interest = index === first ? this.running : 0n;
      const rest = this.owed.principal;
      const principal = i === most ? rest : min(rest, this.#roomIn(index, interest));
      if (interest + principal === 0n) continue;
      const row = this.#row(index);
      const before = { ...row.paid };
      left = this.#payInto(row, left, { interest, principal });
      this.#ahead.interest += row.paid.interest - before.interest;
      this.#ahead.principal += row.paid.principal - before.principal;
    }
    while (isLast && this.#end > first && this.#roomIn(this.#end, 0n) === 0n) this.#end -= 1;
  }

  /** An instalment that is not due can take this much more principal beside that interest. */
  #roomIn(index: number, interest: bigint): bigint {
    const paid = this.#rows[index]?.paid ?? { principal: 0n, interest: 0n };
    const taken = this.#isLevel(index) ? paid.interest + interest : 0n;
    return max(0n, this.#sizeOf(index) - paid.principal - taken);
  }

  #payInto(row: Row, amount: bigint, open: Row['paid']): bigint {
    let left = amount;
    for (const debt of this.#agreement.repayment) {
      if (debt === 'fees') continue;
      const paid = min(left, open[debt]);
      row.paid[debt] += paid;
      this.paid[debt] += paid;
      if (debt === 'principal') this.owed.principal -= paid;
      left -= paid;
    }
    return left;
  }
}
