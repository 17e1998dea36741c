// A customer and a twin live one plan, day by day. The twin moves the same amounts as the customer, and
// differs in one thing. Nothing here works out interest or a schedule: the bank is held to its own word.
import { inspect, isDeepStrictEqual } from 'node:util';
import { max, min } from '../../bank/basics/bigint.ts';
import { daysFrom } from '../../bank/basics/dates.ts';
import {
  BankError,
  changeLoan,
  chargeFee,
  closeDeposit,
  type Institution,
  type LoanSchedule,
  openDeposit,
  overdraftOf,
  previewChange,
  previewRepayment,
  reverseRepayment,
  setOverdraft,
  undoOrder,
  waive,
  writeOff,
} from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { Customer, type Same, sumOf } from './customer.ts';
import { type Concession, DAYS, type Mistake, type Plan } from './plan.ts';

const note = { text: 'Agreed by telephone' };
/** An order is tried whether or not the loan can take it. */
const NOTHING_TO_DO =
  /^(loan_ended|nothing_owed|more_than_paid|in_arrears|arrears: nothing is overdue)/;

export class Life {
  readonly plan: Plan;
  readonly own: Customer;
  readonly twin: Customer;
  /** The promises that were put to the test, and how each broken one was broken. */
  readonly tried = new Set<string>();
  readonly broken: string[] = [];
  /** What the two have paid for it all. */
  cost = 0n;
  #day = 0;
  /**
   * The schedule as it was last read, and as it was printed after the last order that changed it.
   */
  #schedule!: LoanSchedule;
  #printed!: LoanSchedule;
  #instalments = 0;
  #latePayments: { day: number; amount: bigint; isByOrder: boolean }[] = [];
  #paidAhead = 0;
  #quote: LoanSchedule | null = null;
  #kept = 0n;
  #undo: (() => Promise<unknown>) | null = null;

  constructor(institution: Institution, plan: Plan, party: bigint) {
    this.plan = plan;
    this.own = new Customer(institution, party);
    this.twin = new Customer(institution, party + 1n);
  }

  async live(day: number): Promise<void> {
    const { plan } = this;
    this.#day = day;
    if (day === 0) {
      await this.#both((one) => one.open(plan, this.#today));
      this.#printed = await this.#read();
    }
    await this.#checkQuote();
    if (day === DAYS) return this.#leave();
    await this.#spend();
    await this.#creditLate();
    await this.#garnish();
    await this.#reduceLimit();
    if (day === plan.deposit.closedOn) await this.#both((one) => one.closeDeposit(this.#same));
    await this.#payInstalments();
    if (day === plan.prepayment?.day) await this.#prepay(plan.prepayment.percent);
    if (day === plan.concession.day) await this.#concede(plan.concession.what);
    if (day === plan.twin.day) await this.#differ();
    if (day === plan.quote.day)
      this.#quote = await this.own.schedule(this.#today + plan.quote.daysAhead);
    const isEve = this.#schedule.instalments.some(({ due }) => due === this.#today + 1);
    if (isEve || day >= plan.twin.day + plan.twin.undoneAfter) await this.#takeBack();
  }

  get #today(): number {
    return this.own.institution.firstDay + this.#day;
  }

  readonly #same: Same = (promise, found, expected) => {
    this.tried.add(promise);
    if (isDeepStrictEqual(found, expected)) return;
    const [a, b] = [found, expected].map((one) => inspect(one, { breakLength: Infinity }));
    this.broken.push(`seed ${this.plan.seed}, day ${this.#day}: ${promise}: ${a}, and not ${b}`);
  };

  async #both(act: (customer: Customer) => Promise<unknown>): Promise<void> {
    await Promise.all([act(this.own), act(this.twin)]);
  }

  async #read(): Promise<LoanSchedule> {
    this.#schedule = await this.own.schedule();
    return this.#schedule;
  }

  /** Must precede each order on the loan. */
  async #beforeOrder(): Promise<void> {
    this.#quote = null;
    await this.#takeBack();
  }

  async #spend(): Promise<void> {
    for (const { day, amount } of this.plan.transfers)
      if (day === this.#day && amount !== 0n && (await this.own.transfer(amount)))
        this.#same('the twin can spend as much', await this.twin.transfer(amount), true);
  }

  async #creditLate(): Promise<void> {
    const { lateCredit } = this.plan;
    if (lateCredit?.day !== this.#day) return;
    const { amount, daysLate } = lateCredit;
    await this.#both((one) => one.creditLate(amount, Math.max(0, this.#day - daysLate)));
  }

  async #garnish(): Promise<void> {
    const { from, until, amount, isPaid } = this.plan.garnishment;
    if (this.#day === from) {
      const { balance, interest } = await overdraftOf(this.own.institution, this.own.party);
      // Interest beyond the limit comes first, as the manual says. Twelve days cost less than a fiftieth.
      const kept = (balance < amount ? balance : amount) - interest - this.plan.limit / 50n;
      this.#kept = isPaid && kept > 0n ? kept : 0n;
      await this.#both((one) => one.garnish(amount));
    }
    if (this.#day !== until) return;
    const { reduction, limit } = this.plan;
    const isReduced = reduction !== null && reduction.day >= from && reduction.day < until;
    const taken = isReduced ? limit - (limit * reduction.percent) / 100n : 0n;
    await this.#both(async (one) =>
      this.#same(
        'the creditor gets what was blocked',
        await one.payCreditor(this.#kept, taken),
        true,
      ),
    );
  }

  async #reduceLimit(): Promise<void> {
    const { reduction, limit } = this.plan;
    if (reduction === null || this.#day < reduction.day) return;
    const { institution, party } = this.own;
    const lower = (limit * reduction.percent) / 100n;
    if (this.#day === reduction.day)
      await this.#both((one) => setOverdraft(institution, { party: one.party, limit: lower }));
    const { balance, daysPastDue } = await overdraftOf(institution, party);
    const isOver = balance + lower < 0n;
    if (isOver)
      this.#same('nothing is spent beyond a reduced limit', await this.own.transfer(-1n), false);
    // The account may have been beyond its limit before the reduction, or have left it and come back in a day.
    const [least, most] = isOver
      ? [this.own.daysBeyond(lower, this.#day - reduction.day), this.#day]
      : [0, 0];
    this.#same(
      'an account is past due while it is beyond its limit',
      daysPastDue,
      Math.min(most, Math.max(least, daysPastDue)),
    );
  }

  async #payInstalments(): Promise<void> {
    const [today, { payments, isPunctual }] = [this.#today, this.plan];
    const before = this.#schedule;
    if (before.instalments.some(({ due }) => due === today)) {
      const { daysLate, percent, isByOrder } = payments[this.#instalments++ % payments.length]!;
      const now = await this.#read();
      const amount = (lackOn(before, today) * percent) / 100n;
      if (isPunctual) {
        this.#same('an instalment is as printed', sizeOn(now, today), sizeOn(this.#printed, today));
        this.#same('a punctual borrower is never late', now.daysPastDue, 0);
      }
      if (daysLate > 0) this.#latePayments.push({ day: this.#day + daysLate, amount, isByOrder });
      else if (isByOrder || !(await this.own.isFree())) await this.#pay(now.due, true);
      else if (this.#paidAhead !== today) await this.#pay(amount, false);
    }
    for (const { day, amount, isByOrder } of this.#latePayments)
      if (day === this.#day) await this.#pay(amount, isByOrder);
    const ahead = lackOn(this.#schedule, today + 1);
    const next = payments[this.#instalments % payments.length]!;
    if (ahead > 0n && next.daysLate < 0 && (await this.own.isFree())) {
      this.#paidAhead = today + 1;
      await this.#pay(ahead, false);
    }
  }

  async #pay(amount: bigint, isByOrder: boolean): Promise<void> {
    if (amount === 0n) return;
    if (isByOrder) await this.#beforeOrder();
    await this.#both((one) => (isByOrder ? one.repay(amount) : one.transfer(amount)));
  }

  async #prepay(percent: bigint): Promise<void> {
    const amount = ((await this.#read()).payOff * percent) / 100n;
    if (amount === 0n) return;
    const preview = await previewRepayment(this.own.loan, { amount, paysIn: true });
    await this.#pay(amount, true);
    this.#printed = await this.#read();
    this.#same('the preview of a payment is booked', viewOf(this.#printed), viewOf(preview));
  }

  async #concede(what: Concession): Promise<void> {
    await this.#beforeOrder();
    const before = await this.#read();
    const preview = typeof what !== 'string' && (await ifAny(previewChange(this.own.loan, what)));
    if ((await ifAny(grant(this.own, what))) === null) return;
    await ifAny(grant(this.twin, what));
    const after = await this.#read();
    this.#printed = after;
    if (preview) this.#same('the preview of new terms is booked', viewOf(after), viewOf(preview));
    // What is deferred bears interest, so in the end more may be due. The last instalments may be paid ahead.
    const end = before.instalments.findLast(({ due }) => lackOn(before, due) > 0n)?.due;
    const days = after.instalments.map(({ due }) => due).filter((due) => due < (end ?? Infinity));
    const sooner = [this.#today, ...days].filter((day) => dueBy(after, day) > dueBy(before, day));
    this.#same('a concession makes nothing due sooner', sooner, []);
  }

  async #checkQuote(): Promise<void> {
    const quote = this.#quote;
    if (quote?.day !== this.#today) return;
    const { payOff, payments } = await this.own.schedule();
    // A quote supposes that nothing is paid until its day.
    if (payments.length === quote.payments.length)
      this.#same('a pay-off quote holds on its day', payOff, quote.payOff);
  }

  async #differ(): Promise<void> {
    const { extra, mistake } = this.plan.twin;
    if (extra !== null) {
      await this.twin.repay(extra);
      return;
    }
    const { due, owed, payOff } = await this.#read();
    this.#undo = await ifAny(err(this.twin, mistake, this.plan, payOff));
    // What the bank would have collected meanwhile is late, as the manual says.
    const movesMoney = 'order' in mistake && ['fee', 'limit', 'deposit'].includes(mistake.order);
    if (due + owed.fees > 0n || movesMoney) await this.#takeBack();
  }

  async #takeBack(): Promise<void> {
    const undo = this.#undo;
    if (undo === null) return;
    this.#undo = null;
    await undo();
    const [own, twin] = [await this.own.schedule(), await this.twin.schedule()];
    this.#same('an undoing restores the loan', viewOf(twin), viewOf(own));
  }

  async #leave(): Promise<void> {
    await this.#takeBack();
    if (this.plan.isPunctual)
      await this.#both(async (one) =>
        this.#same('paying on time costs no late charge', (await one.schedule()).lateCharges, 0n),
      );
    const [own, twin] = await Promise.all([
      this.own.leave(this.#same, this.plan.goesBad),
      this.twin.leave(this.#same, this.plan.goesBad),
    ]);
    this.cost = own + twin;
    if (this.plan.twin.extra === null) this.#same('an undone order costs nothing', twin, own);
    else {
      // What was paid before a waiver is not waived, as the manual says. That much more principal
      // remains, and its interest is under 1/6 of it, even at the highest rate over a whole
      // simulated life.
      const unwaived = this.own.waived - this.twin.waived;
      const most = own + (unwaived > 0n ? unwaived + unwaived / 6n : 0n);
      const cappedTwin = twin <= most ? twin : min(twin, most + (await this.#costOfIdleMoney()));
      this.#same('paying more or earlier costs no more', twin, cappedTwin);
    }
  }

  /**
   * Returns the most that the twin loses if its further payment has prepaid interest, as the manual
   * says. Up to that much then stays idle on the twin's account, while the same money repays the
   * customer's principal.
   */
  async #costOfIdleMoney(): Promise<bigint> {
    const [own, twin] = [await this.own.schedule(), await this.twin.schedule()];
    const paidOn = this.own.institution.firstDay + this.plan.twin.day;
    const prepaid = sumOf(twin.payments.map((one) => (one.day === paidOn ? one.interest : 0n)));
    const repaidBy = ({ payments }: LoanSchedule, day: number) =>
      sumOf(payments.map((one) => (one.day <= day ? one.principal : 0n)));
    const idle = daysFrom(paidOn, this.#today).map((day) =>
      min(prepaid, max(0n, repaidBy(own, day) - repaidBy(twin, day))),
    );
    // The highest rate, 60%, costs a 600th a day.
    return (sumOf(idle) + 599n) / 600n;
  }
}

async function grant(customer: Customer, what: Concession): Promise<unknown> {
  const { loan } = customer;
  const all = { id: id(), all: true, note };
  if (what === 'waive fees' || what === 'waive interest') {
    const debt = what === 'waive fees' ? 'fees' : 'interest';
    customer.waived = (await waive(loan, { ...all, debt })).amount;
    return customer.waived;
  }
  if (what !== 'refund fees') return changeLoan(loan, { ...what, id: id() });
  return customer.refundFees(all);
}

/** Gives an order by mistake, and a function that takes it back. */
async function err(
  customer: Customer,
  mistake: Mistake,
  { deposit }: Plan,
  payOff: bigint,
): Promise<(() => Promise<unknown>) | null> {
  const { institution, party, loan } = customer;
  const orderId = id();
  const undo = () => undoOrder(loan, { id: id(), orderId });
  if ('terms' in mistake) await changeLoan(loan, { ...mistake.terms, id: orderId });
  else if (mistake.order === 'limit') {
    const { limit } = await overdraftOf(institution, party);
    await setOverdraft(institution, { party, limit: 2n * limit });
    return () => setOverdraft(institution, { party, limit });
  } else if (mistake.order === 'deposit') {
    const asked = { party, number: 2, product: deposit.product };
    const { balance } = await overdraftOf(institution, party);
    const term = { amount: balance, maturity: (await institution.today()) + 30 };
    const hasMoney = balance > 0n && customer.garnishment === null;
    const opened = await openDeposit(institution, { ...asked, ...(hasMoney && term) });
    return () => closeDeposit(opened.deposit, { penalty: 0n });
  } else if (payOff < 2n) return null;
  else if (mistake.order === 'waiver')
    await waive(loan, { id: orderId, debt: 'interest', all: true, note });
  else if (mistake.order === 'write-off') await writeOff(loan, { id: orderId });
  else if (mistake.order === 'fee') {
    await chargeFee(loan, { id: orderId, amount: 50_00n });
    return () => waive(loan, { id: id(), debt: 'fees', fee: 'fee-1', all: true, note });
  } else {
    const repaymentId = await customer.repay(payOff / 2n);
    customer.wentOut += payOff / 2n;
    return () => reverseRepayment(loan, { id: id(), repaymentId });
  }
  return undo;
}

/** Gives null if the loan has nothing that the order could act on. */
function ifAny<Result>(order: Promise<Result>): Promise<Result | null> {
  return order.catch((error: unknown) => {
    const isIdle =
      error instanceof BankError &&
      [error.code, error.message].some((one) => NOTHING_TO_DO.test(one));
    if (isIdle) return null;
    throw error;
  });
}

function viewOf({ instalments, payOff, due, owed, lateCharges }: LoanSchedule) {
  return { instalments, payOff, due, owed, lateCharges };
}

function sizeOn({ instalments }: LoanSchedule, day: number): bigint {
  return sumOf(instalments.map((one) => (one.due === day ? one.principal + one.interest : 0n)));
}

function dueBy({ instalments }: LoanSchedule, day: number): bigint {
  const lacks = instalments.map((one) => one.principal + one.interest - one.paid);
  return sumOf(lacks.filter((_, i) => instalments[i]!.due <= day));
}

function lackOn(schedule: LoanSchedule, day: number): bigint {
  return dueBy(schedule, day) - dueBy(schedule, day - 1);
}
