/**
 * This folder works out instalment loans, without I/O. No schedule is stored: a `Amortization` is given the
 * agreement, the rates, and then the payout, fees, payments and new terms in the order of their days,
 * and tells what is owed and due. So what is backdated or reversed needs no rules of its own. The loan
 * is simply worked out again. docs/reference/loans.md states the rules for users.
 *
 * What a course says of a day rests only on the rates of earlier days. These are closed, so a booking
 * never stops agreeing with it.
 */
import type { Day } from '../basics/dates.ts';
import { indexOn, timingFrom } from '../interest/periods.ts';
import { DEBTS, type Debt, type LateRules } from '../interest/terms.ts';
import type { Agreement, Rate } from './agreement.ts';
import type { Beginning, Checkpoint, TakenOver } from './beginning.ts';
import { type Change, isRescheduling } from './change.ts';
import { ExactInterest } from './exact.ts';
import { Fees, type Relief, type Share } from './fees.ts';
import { type Earnings, Lateness } from './lateness.ts';
import { type Instalment, isUnpaid, type Row, Rows } from './rows.ts';
import { type Balance, balanceAfter, keptSizesOf, max, min, sizesOf } from './size.ts';
import { Timetable } from './timetable.ts';

export type Debts = Record<Debt, bigint>;

const nothing = (): Debts => ({ fees: 0n, interest: 0n, principal: 0n });

export class Amortization {
  /** `interest` is what has fallen due and is not paid. */
  readonly owed = nothing();
  /** These four say what has become of all other debts. */
  readonly paid = nothing();
  readonly waived = nothing();
  readonly capitalised = nothing();
  readonly lost = nothing();
  /** This much of what was written off had never been income. */
  readonly lostSuspended: Earnings = { fees: 0n, interest: 0n };
  readonly lateness: Lateness;
  readonly fees: Fees = new Fees();
  /** This much of the fees that are paid was given back. */
  refunded = 0n;
  /** `paid` has changed by this because money has gone from late charges to instalments. */
  readonly shifted = nothing();
  /** New terms change its numbers of instalments, which count from the loan's first. */
  #agreement: Agreement;
  readonly #days: Timetable;
  #isRescheduled = false;
  readonly #exact: ExactInterest;
  /** These rates are yet to begin, in order. */
  readonly #rates: Rate[];
  #rate: number;
  #late: LateRules | undefined;
  readonly #coming: Change[];
  readonly #revisedOn: Day;
  #amendedOn: Day;
  /** Terms of this day follow the amended rules, although it may be an earlier one. */
  #concededOn: Day | null = null;
  readonly #lateFrom: Day;
  /** The instalments that are not due have these sizes, by their index. */
  #sizes: bigint[] = [];
  readonly #rows = new Rows();
  /** Interest is counted for the days before this one. */
  #day: Day;
  /** These are the running instalment, the oldest that is not paid, and the last open one. */
  #index: number;
  #oldest: number;
  #end: number;
  /** The running instalment has cost this many parts so far: the loan, and one minor unit. */
  #parts = 0n;
  #cost = 0n;
  /** It began with this many parts. */
  #carried: bigint;
  /** Ended periods have left this interest to a later instalment. It is below 0 if more was settled. */
  #waiting = 0n;
  /** By new terms and waivers, the running instalment takes this much of it unless it is level. */
  #moved = 0n;
  /** Instalments that are not due have this much principal left to share, with what is paid on them. */
  #notDue: bigint;
  readonly #ahead = { principal: 0n, interest: 0n };

  /** `rates` ascend by day. The principal costs interest from the day on. */
  constructor(
    agreement: Agreement,
    rates: readonly Rate[],
    day: Day,
    principal: bigint,
    { checkpoint, revisedOn = 0, amendedOn = 0, coming = [], takenOver }: Beginning = {},
  ) {
    // The former rules have never charged an imported loan.
    this.#revisedOn = takenOver === undefined ? revisedOn : 0;
    this.#amendedOn = amendedOn;
    this.#agreement = agreement;
    this.#exact = new ExactInterest(agreement);
    this.#days = new Timetable(agreement, this.#exact);
    this.lateness = new Lateness(this.#exact);
    // A rate of the checkpoint's own day was yet to change the instalment.
    const last = checkpoint === undefined ? day : day - 1;
    ({ rate: this.#rate, late: this.#late } = rates.findLast(({ from }) => from <= last)!);
    this.#rates = rates.filter(({ from }) => from > last);
    this.#coming = [...coming];
    this.#day = day;
    this.#lateFrom = takenOver?.day ?? 0;
    this.#index = Math.max(0, indexOn(agreement, day));
    this.#oldest = this.#index;
    this.#end = agreement.count - 1;
    this.owed.principal = principal;
    this.#notDue = principal;
    this.#carried = checkpoint?.carried ?? 0n;
    this.#parts = this.#carried;
    if (takenOver !== undefined) this.#takeOver(takenOver);
    else if (checkpoint === undefined) this.#resize();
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
    return this.#oldest < this.#index ? this.#rows.at(this.#oldest).due : null;
  }

  /** True if an instalment has fallen due today, and is not paid. */
  get lacksTodays(): boolean {
    return this.#rows
      .slice(this.#oldest, this.#index)
      .some((row) => row.due === this.#day && isUnpaid(row));
  }

  get nextDue(): Day {
    return this.#days.dueOf(this.#index);
  }

  /** The last instalment is planned with this size, and this day. */
  get last(): { readonly due: Day; readonly size: bigint } {
    const index = Math.max(this.#agreement.count - 1, this.#days.base);
    return { due: this.#days.dueOf(index), size: this.#sizeOf(index) };
  }

  /** False if today's interest is paused, or is no income. */
  get accrues(): boolean {
    const late = (this.#rates.findLast(({ from }) => from <= this.#day) ?? { late: this.#late })
      .late;
    return !this.#days.isPaused(this.#day) && this.#day < this.#suspendedFrom(late);
  }

  /** This much of what is owed is no income yet. Rounding must not make it more than is owed. */
  get suspended(): Earnings {
    const { fees, interest } = this.lateness.suspended;
    return { fees, interest: min(interest, this.owed.interest + this.running) };
  }

  /** `chargeLateFees` would charge this much. */
  get lateFeesDue(): bigint {
    return BigInt(this.#lateRows().length) * (this.#late?.fee ?? 0n);
  }

  get checkpoint(): Checkpoint | null {
    return this.fees.reclaimable === 0n ? this.#stateOnPlan : null;
  }

  get #isAmended(): boolean {
    return this.#day > this.#amendedOn;
  }

  get #stateOnPlan(): Checkpoint | null {
    const isClear = this.due + this.owed.fees + this.#waiting === 0n;
    const isOnDueDay =
      this.#index > this.#days.base && this.#day === this.#days.dueOf(this.#index - 1);
    const isOnPlan = this.#rows.length <= this.#index && isOnDueDay;
    const coming = this.#sizes.slice(Math.max(this.#index, this.#agreement.interestOnly), -1);
    const holds = isClear && isOnPlan && coming[0] === coming.at(-1);
    return holds ? { size: coming[0] ?? 0n, carried: this.#parts } : null;
  }

  /** Counts the interest of the days before this one, and lets instalments fall due up to and on it. */
  advanceTo(day: Day): void {
    while (this.#day < day) {
      this.#takeRates();
      if (this.#day >= this.#amendedOn && this.#oldest < this.#index) this.#reclaimLateCharges();
      const due = this.nextDue;
      const turns = [
        this.#rates[0]?.from,
        this.#coming[0]?.day,
        this.#lateFrom,
        this.#amendedOn,
        this.#suspendedFrom(this.#late),
      ];
      const to = Math.min(day, due, ...turns.filter((one): one is Day => (one ?? 0) > this.#day));
      const cost = this.#days.costOf(this.#rate, this.#day, to);
      this.#cost += cost;
      this.#parts += cost * this.owed.principal;
      this.#countLateness(cost, to);
      this.#day = to;
      if (to === due) this.#fallDue();
      while ((this.#coming[0]?.day ?? Number.POSITIVE_INFINITY) <= to)
        this.change(this.#coming.shift()!);
    }
  }

  /** Works as `advanceTo`, with the late fees that the work of each day charges if nothing is paid. */
  advanceUnpaidTo(day: Day): void {
    // Until the terms change, a fee is the same on whichever day it is charged.
    const ends = [
      ...this.#rates.map(({ from }) => from),
      ...this.#coming.map((one) => one.day - 1),
    ];
    for (const end of [...ends, day].sort((a, b) => a - b)) {
      if (end <= this.#day || end > day) continue;
      this.advanceTo(end);
      this.chargeLateFees();
    }
  }

  /** Says that what follows was booked after the amendment, which matters on its own day. */
  amend(): void {
    if (this.#day === this.#amendedOn) this.#amendedOn -= 1;
  }

  /**
   * Makes a change today. A new rate must be among the course's rates. A change that `isNew`, booked after
   * the amendment, follows the amended rules on any day.
   */
  change(change: Change, isNew = false): void {
    if (isNew) this.#concededOn = this.#day;
    if (change.pauseUntil !== undefined) this.#days.pause(this.#day, change.pauseUntil + 1);
    if (!isRescheduling(change) || this.payOff === this.owed.fees) return;
    const heedsAhead = (isNew || this.#isAmended) && !change.lowersInstalment;
    // A new count of instalments leaves no place for those that were paid from the end.
    const isRecounted = change.count !== undefined && this.#agreement.early === 'last';
    if (heedsAhead && isRecounted) this.#lowerBalloon();
    const ahead = this.#ahead.principal + this.#ahead.interest;
    const keepsAhead = heedsAhead && !isRecounted && ahead > 0n;
    const { count, interestOnly, sizedOver } = this.#agreement;
    const planned = (change.lowersInstalment || keepsAhead ? count : this.#end + 1) - this.#index;
    const left = change.count ?? Math.max(1, planned);
    const paidFromEnd = keepsAhead ? Math.max(0, count - 1 - this.#end) : 0;
    const covered = keepsAhead ? this.#coveredSizes().slice(0, left - 1) : [];
    const withoutPrincipal = Math.min(Math.max(0, interestOnly - this.#index), left - 1);
    const next = timingFrom(
      this.#days.timing,
      this.#index - this.#days.base + 1 + (change.holiday ?? 0),
    );
    if (change.withoutInterest) this.#days.pause(this.nextDue, next.firstDue!);
    if (change.arrears !== undefined) this.#deferArrears(change.arrears === 'capitalise');
    if (keepsAhead) this.#rows.endWith(this.#index + left - 1);
    else this.#settleAhead();
    this.#moved = this.#waiting;
    const { start, every, step } = next;
    const timing =
      change.nextDue === undefined ? next : { start, every, step, firstDue: change.nextDue };
    this.#days.timing = { ...timing, count: left };
    this.#days.base = this.#index;
    this.#end = this.#index + left - 1 - paidFromEnd;
    this.#agreement = {
      ...this.#agreement,
      count: this.#index + left,
      interestOnly: this.#index + withoutPrincipal,
      sizedOver: sizedOver && this.#index + left + sizedOver - count,
    };
    [this.#carried, this.#cost, this.#isRescheduled] = [this.#parts, 0n, true];
    const before = this.#sizes;
    this.#resize(0n, covered);
    // Smaller ones would take the interest that was saved from the last instalment.
    const onlyMoves = keepsAhead || (heedsAhead && change.holiday !== undefined);
    if (onlyMoves && change.count === undefined) this.#bound(before, max);
  }

  /** Each instalment that is late enough by yesterday's terms costs their fee, once. */
  chargeLateFees(): void {
    for (const row of this.#lateRows()) {
      row.hasLateFee = true;
      this.#charge('late', this.#late!.fee, row.due);
      this.lateness.charged += this.#late!.fee;
    }
  }

  /** Waives or refunds these shares of fees. One whose fee is gone is gone too. */
  relieve(relief: Relief, shares: readonly Share[]): void {
    let money = 0n;
    for (const share of shares) {
      const { given, freed } = this.fees.relieve(relief, share);
      if (relief === 'refunded') this.refunded += given;
      else {
        this.waived.fees += given;
        this.owed.fees -= given - freed;
        money += freed;
      }
    }
    this.paid.fees -= money;
    if (money > 0n) this.pay(money);
    this.#limitSuspended();
  }

  /** Waives up to this amount. Interest that is due goes first, the oldest first, and then that up to today. */
  waiveInterest(amount: bigint): void {
    const waived = min(amount, this.owed.interest + this.running);
    const due = min(waived, this.owed.interest);
    this.waived.interest += waived;
    this.owed.interest -= due;
    for (let i = this.#oldest, left = due; left > 0n; i += 1) {
      const row = this.#rows.at(i);
      const part = min(left, row.interest - row.paid.interest);
      row.interest -= part;
      left -= part;
    }
    this.#waiting -= waived - due;
    // The rest of the waiver is of interest that waits for a later instalment.
    this.#moved = max(this.#moved - (waived - due), -this.#exact.round(this.#parts));
    this.#payDue(0n);
    this.#limitSuspended();
  }

  writeOff(): void {
    Object.assign(this.lostSuspended, this.suspended);
    Object.assign(this.lost, this.pay(this.payOff));
    for (const debt of DEBTS) this.paid[debt] -= this.lost[debt];
  }

  chargeFee(amount: bigint): void {
    this.#charge('fee', amount);
  }

  /** Gives what the amount has paid. What is more than the whole debt pays nothing. */
  pay(amount: bigint): Debts {
    const before = { ...this.paid };
    const feesFirst = this.#agreement.repayment[0] === 'fees';
    let left = feesFirst ? this.#payFees(amount, !this.#isAmended) : amount;
    left = this.#payDue(left);
    left = this.#payFees(left, !this.#isAmended);
    left = this.#payFees(left, true);
    if (left > 0n) this.#payEarly(left);
    this.#limitSuspended();
    // Release 0.4.0 may have booked a checkpoint here, which knows of no earlier fee.
    if (!this.#isAmended && this.fees.reclaimable > 0n && this.#stateOnPlan) this.fees.finalise();
    return this.#paidSince(before);
  }

  /**
   * Gives all instalments, supposing that what is due is paid today and all else on its due day. The
   * course is at its end afterwards. Interest after the last due day has further rows.
   */
  finish(): Instalment[] {
    const paidOn = (i: number) => this.#rows.at(i).paid.principal + this.#rows.at(i).paid.interest;
    const paid = Array.from({ length: this.#index }, (_, i) => paidOn(i));
    this.#payDue(this.due);
    while (this.#index < this.#agreement.count || this.running + this.#ahead.interest > 0n) {
      this.advanceTo(Math.min(this.nextDue, this.#coming[0]?.day ?? Number.POSITIVE_INFINITY));
      while (paid.length < this.#index) paid.push(paidOn(paid.length));
      this.#payDue(this.due);
    }
    const all = Array.from({ length: this.#index }, (_, i) => {
      const { due, principal, interest } = this.#rows.at(i);
      return { due, principal, interest, paid: paid[i]! };
    });
    return all.filter(({ interest }, i) => i < this.#agreement.count || interest > 0n);
  }

  #paidSince(before: Debts): Debts {
    const since = (debt: Debt) => this.paid[debt] - before[debt];
    return { fees: since('fees'), interest: since('interest'), principal: since('principal') };
  }

  #charge(kind: Parameters<Fees['charge']>[0], amount: bigint, due?: Day): void {
    this.owed.fees += amount;
    this.fees.charge(kind, this.#day, amount, due);
  }

  /** No instalment is late for lack of money that has paid late charges. These are owed again instead. */
  #reclaimLateCharges(): void {
    const [amount, before] = [this.fees.reclaim(this.due), { ...this.paid }];
    if (amount === 0n) return;
    this.owed.fees += amount;
    this.paid.fees -= amount;
    this.#payDue(amount);
    this.#limitSuspended();
    for (const debt of DEBTS) this.shifted[debt] += this.#paidSince(before)[debt];
  }

  /** The present arrears take interest out of the income from this day on. */
  #suspendedFrom(late: LateRules | undefined): Day {
    const since = late?.nonAccrualDays ? this.unpaidSince : null;
    return since === null ? Number.POSITIVE_INFINITY : since + late!.nonAccrualDays;
  }

  /** One minor unit has cost so many parts from today until before `to`. */
  #countLateness(cost: bigint, to: Day): void {
    if (this.#late === undefined || this.#oldest === this.#index || this.#day < this.#lateFrom)
      return;
    const overdue = this.due - this.owed.interest;
    const penalty = this.lateness.addPenalty(
      overdue * this.#days.costOf(this.#late.penaltyRate, this.#day, to),
    );
    this.#charge('penalty', penalty, this.#rows.at(this.#index - 1).due);
    if (this.#day < this.#suspendedFrom(this.#late)) return;
    this.lateness.suspend(cost * this.owed.principal, penalty);
  }

  #limitSuspended(): void {
    this.lateness.limitTo({ fees: this.owed.fees, interest: this.owed.interest + this.running });
  }

  #lateRows(): Row[] {
    if (!this.#late?.fee) return [];
    const unpaid = this.#rows.slice(this.#oldest, Math.min(this.#index, this.#agreement.count));
    return unpaid.filter(
      (row) => !row.hasLateFee && this.#day - row.due > this.#late!.feeDays && isUnpaid(row),
    );
  }

  /** The overdue instalments keep only what was paid on them. Today's stays due. */
  #deferArrears(capitalises: boolean): void {
    for (const row of this.#rows.slice(this.#oldest, this.#index)) {
      if (row.due === this.#day) continue;
      const interest = row.interest - row.paid.interest;
      const added = capitalises ? interest : 0n;
      this.owed.interest -= interest;
      this.owed.principal += added;
      this.capitalised.interest += added;
      this.#notDue += row.principal - row.paid.principal + added;
      this.#waiting += interest - added;
      Object.assign(row, row.paid);
    }
    this.#payDue(0n);
    this.#limitSuspended();
  }

  /** What was paid ahead becomes an instalment of today, and covers no later one any more. */
  #settleAhead(): void {
    const { principal, interest } = this.#ahead;
    this.#rows.truncate(this.#index);
    if (principal + interest === 0n) return;
    const paid = { principal, interest };
    this.#rows.push({ due: this.#day, hasLateFee: false, ...paid, paid });
    this.#index += 1;
    this.#notDue -= principal;
    this.#waiting -= interest;
    Object.assign(this.#ahead, { principal: 0n, interest: 0n });
    this.#payDue(0n);
  }

  /** Gives the sizes of the coming equal instalments that early payments cover in full. */
  #coveredSizes(): bigint[] {
    if (this.#agreement.early !== 'next' || !this.#isLevel(this.#index)) return [];
    const sizes: bigint[] = [];
    let left = this.#ahead.principal + this.#ahead.interest;
    for (const size of this.#sizes.slice(this.#index, this.#end)) {
      left -= size;
      if (left >= 0n) sizes.push(size);
    }
    return sizes;
  }

  /** Extra payments have gone to the balloon first, also to one that is left by sizing over more periods. */
  #lowerBalloon(): void {
    const { count, sizedOver, balloon } = this.#agreement;
    if (this.#ahead.principal === 0n) return;
    const whole = sizedOver > 0 ? this.#sizeOf(count - 1) - this.#sizeOf(count - 2) : balloon;
    const rest = max(0n, whole - this.#ahead.principal);
    this.#agreement = { ...this.#agreement, sizedOver: 0, balloon: rest };
  }

  #takeOver({ arrears, fees, size }: TakenOver): void {
    for (const row of arrears) {
      this.#rows.push({ ...row, hasLateFee: true, paid: { principal: 0n, interest: 0n } });
      this.#notDue -= row.principal;
      this.owed.interest += row.interest;
    }
    this.#charge('fee', fees);
    const { count } = this.#agreement;
    this.#agreement = { ...this.#agreement, count: count + arrears.length };
    [this.#index, this.#days.base, this.#end] = [
      arrears.length,
      arrears.length,
      this.#end + arrears.length,
    ];
    this.#payDue(0n);
    this.#resize(size);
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
      ({ rate: this.#rate, late: this.#late } = this.#rates.shift()!);
    const isLevel = this.#agreement.method === 'equal-instalments';
    if (this.#rate === was || !isLevel || this.#index >= this.#agreement.count) return;
    const before = this.#sizes;
    this.#resize();
    // After late payments the last instalment has grown, and a lower rate must not bring that forward.
    if (this.#rate < was && (this.#day >= this.#amendedOn || this.#day === this.#concededOn))
      this.#bound(before, min);
  }

  /** Each coming instalment but the last gets its new size or its former one. */
  #bound(former: readonly bigint[], pick: typeof min): void {
    for (let i = this.#index; i < this.#agreement.count - 1; i += 1)
      this.#sizes[i] = pick(this.#sizes[i]!, former[i]!);
  }

  /**
   * What was paid ahead plays no part. Instalments get the size that is `wanted`, if that fits, and the
   * first ones the sizes that are `kept`.
   */
  #resize(wanted = 0n, kept: readonly bigint[] = []): void {
    const agreement = this.#agreement;
    const costs: bigint[] = [];
    const balance = {
      principal: this.#notDue,
      waiting: this.#waiting,
      carried: this.#carried,
      isSpread: this.#isRescheduled,
    };
    let [from, soFar] = [this.#day, this.#cost];
    for (let i = this.#index; i < agreement.count; i += 1) {
      const due = this.#days.dueOf(i);
      const period = i === this.#index ? undefined : i - this.#days.base;
      const cost = soFar + this.#days.costOf(this.#rate, from, due, period);
      if (i >= agreement.interestOnly) costs.push(cost);
      else {
        balance.carried = this.#exact.carried(balance.principal * cost + balance.carried);
        // An instalment of interest alone takes what new terms have moved.
        if (balance.isSpread) balance.waiting = 0n;
      }
      [from, soFar] = [due, 0n];
    }
    let rest: Balance = balance;
    for (const size of kept)
      rest = { ...rest, ...balanceAfter(this.#exact, rest, costs.splice(0, 1), size) };
    const sizes = kept.concat(
      keptSizesOf(agreement, this.#exact, rest, costs, wanted, this.owed.principal) ??
        sizesOf(agreement, this.#exact, rest, costs, this.#day >= this.#revisedOn),
    );
    this.#sizes = [...Array<bigint>(agreement.count - sizes.length).fill(0n), ...sizes];
  }

  #fallDue(): void {
    const index = this.#index;
    const row = this.#rows.at(index);
    const { paid } = row;
    row.due = this.#day;
    const interest = this.#exact.round(this.#parts);
    this.#waiting += interest;
    const isLevel = this.#isLevel(index);
    const movesMoney = this.#agreement.early === 'next' && this.#day > this.#revisedOn;
    // With its interest the instalment is one amount, whichever debts an early payment has paid.
    const hasInterest = isLevel || movesMoney;
    const size = this.#sizeOf(index) + (movesMoney && !isLevel ? interest + this.#moved : 0n);
    if (movesMoney && index < this.#end) this.#rows.fill(index, size);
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
    this.#moved = 0n;
    this.#index += 1;
    this.#end = Math.max(this.#end, this.#index);
    this.#payDue(0n);
  }

  #payFees(amount: bigint, withLate: boolean): bigint {
    const paid = this.owed.fees === 0n ? 0n : this.fees.pay(amount, withLate);
    this.owed.fees -= paid;
    this.paid.fees += paid;
    return amount - paid;
  }

  /** The oldest instalment is paid first, and each in full before the next. Gives what is left. */
  #payDue(amount: bigint): bigint {
    let left = amount;
    for (; this.#oldest < this.#index; this.#oldest += 1) {
      const row = this.#rows.at(this.#oldest);
      const [interest, before] = [row.interest - row.paid.interest, row.paid.interest];
      left = this.#payInto(row, left, { interest, principal: row.principal - row.paid.principal });
      this.owed.interest -= row.paid.interest - before;
      if (row.paid.interest < row.interest || row.paid.principal < row.principal) break;
    }
    if (this.#oldest === this.#index) this.lateness.endArrears();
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
      const interest = index === first && !this.#wouldWait(amount) ? this.running : 0n;
      const rest = this.owed.principal;
      const principal = i === most ? rest : min(rest, this.#roomIn(index, interest));
      if (interest + principal === 0n) continue;
      const row = this.#rows.at(index);
      const before = { ...row.paid };
      left = this.#payInto(row, left, { interest, principal });
      this.#ahead.interest += row.paid.interest - before.interest;
      this.#ahead.principal += row.paid.principal - before.principal;
    }
    while (isLast && this.#end > first && this.#roomIn(this.#end, 0n) === 0n) this.#end -= 1;
  }

  /**
   * True if the amount is part of what the first open instalment lacks, and that will be principal
   * because its interest does not fit. Paid as interest, it would cost more than on the due day.
   */
  #wouldWait(amount: bigint): boolean {
    // A payment on the day of the revision may have been booked before it.
    if (this.#agreement.early !== 'next' || this.#day <= this.#revisedOn) return false;
    let lack = -this.#ahead.principal - this.#ahead.interest;
    let waiting = this.#waiting - this.#ahead.interest;
    let [from, parts, moved] = [this.#day, this.#parts, this.#moved];
    // What was paid ahead covers the instalments in order, and their interest waits.
    for (let i = this.#index; i < this.#end && lack < 0n; i += 1) {
      const due = this.#days.dueOf(i);
      parts += this.#days.costOf(this.#rate, from, due) * this.owed.principal;
      const interest = this.#exact.round(parts);
      waiting += interest;
      lack += this.#sizeOf(i) + (this.#isLevel(i) ? 0n : interest + moved);
      const hasPrincipal = this.#isLevel(i) && this.#rows.paidOn(i).principal !== 0n;
      if (hasPrincipal && amount <= lack) return waiting > lack && amount <= this.owed.principal;
      [from, parts, moved] = [due, this.#exact.carried(parts), 0n];
    }
    return false;
  }

  /** An instalment that is not due can take this much more principal beside that interest. */
  #roomIn(index: number, interest: bigint): bigint {
    const paid = this.#rows.paidOn(index);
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
