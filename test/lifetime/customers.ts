// The bank's core service. It sends one order at a time, so the model can follow in the same order.
import { setTimeout as sleep } from 'node:timers/promises';
import {
  BankError,
  BusyError,
  bookDraw,
  bookRepayment,
  creditAsOf,
  type Day,
  Deposit,
  Institution,
  Loan,
  openDeposit,
  openInstalmentLoan,
  openLoan,
} from '../../bank/index.ts';
import {
  ClientError,
  EvenkeelClient,
  id,
  type NewTransfer,
  pending,
  post,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import type { BankRandom } from '../../tools/migrate/generate/random.ts';
import { type Debt, INSTALMENTS, type Model, PERIOD_DAYS, ROUND } from './model.ts';
import type { Office } from './office.ts';
import { bankOrder, LEDGER, type Order, payment } from './orders.ts';

export const [CREDIT, SAVINGS] = [1, 2];
export const BORROWERS = [7n, 8n, 9n, 10n];
const WEALTH = 10_000_000_00n;
const PAUSE_MS = 150;
const LOANS_MAX = 8;
/** Maximum number of days by which a late credit is backdated. */
const LATE_DAYS_MAX = 200;
const UNANSWERED_MS_MAX = 240_000;
const BOOKED = ['created', 'exists', 'exists_archived', 'archived', 'id_too_old'];
const UNKNOWN = ['disk_full', 'overloaded', 'unavailable', 'outcome_unknown', 'aborted'];
const STOPPED =
  /^(debit_account_blocked|account_blocked|exceeds_credits|insufficient_funds|id_already_failed|id_used|id_refused)$/;

export interface Acknowledged extends Order {
  readonly day: Day;
  /** By the servers' clocks, which are ours. */
  readonly answeredMs: number;
}

export class Customers {
  readonly acknowledged: Acknowledged[] = [];
  readonly accounts = new Map<bigint, bigint>();
  /**
   * Only these are ever blocked. The others take instalment loans, which must be collected in full.
   */
  readonly payers = [1n, 2n, 3n, 4n, 5n, 6n];
  /** These customers have a block, or may have one at this moment. */
  readonly blocked = new Set<bigint>();
  /** While days are open that have ended, nothing is booked that bears interest. */
  paysOnly = false;
  /** Functions that draw further orders: overdrafts, and the careless writer's. */
  moreKinds: readonly (() => Order | null)[] = [];
  client!: EvenkeelClient;
  /** The client of the careless writer. */
  cards!: EvenkeelClient;
  institution!: Institution;
  readonly #office: Office;
  readonly model: Model;
  readonly random: BankRandom;
  readonly #holds: { transfer: NewTransfer; from: bigint; to: bigint }[] = [];
  #unanswered: Order | null = null;
  #isRunning = false;
  #loop = Promise.resolve();

  constructor(office: Office, model: Model, random: BankRandom) {
    [this.#office, this.model, this.random] = [office, model, random];
  }

  /** Starts the program, or restarts it for other servers. */
  async connect(): Promise<void> {
    this.client?.close();
    this.cards?.close();
    const options = { addresses: this.#office.addresses, retryWindowMs: 10_000 };
    this.client = new EvenkeelClient({ ...options, tls: this.#office.tlsOf('core') });
    this.cards = new EvenkeelClient({ ...options, tls: this.#office.tlsOf('cards') });
    await this.#untilAnswered({
      what: 'the institution',
      send: async () => {
        const ledger = (await this.client.ledgers()).find(({ number }) => number === LEDGER)!;
        this.institution = await Institution.load(this.client, ledger);
        return 'created';
      },
    });
  }

  async open(): Promise<void> {
    for (const party of [...this.payers, ...BORROWERS]) await this.#open(party, 'a salary');
  }

  /** Opens one more payer. No order may be under way. */
  async welcome(party: bigint): Promise<void> {
    await this.#open(party, 'a first payment');
    this.payers.push(party);
  }

  /** Each customer gets a credit line, with it a current account, and money. */
  async #open(party: bigint, what: string): Promise<void> {
    const dueDate = 1 + (this.accounts.size % 28);
    const line = { party, product: CREDIT, margin: 0, dueDate, limit: WEALTH };
    const send = async () => {
      const { loan } = await openLoan(this.institution, line);
      this.accounts.set(party, loan.account('current'));
      return 'created';
    };
    const status = await this.#untilAnswered({ what: 'a credit line', send });
    if (status !== 'created') throw new Error(`customer ${party} was refused with ${status}`);
    this.model.lines.push({ party, principal: 0n, interest: 0n });
    const salary = payment(this.institution.own('cash'), this.accounts.get(party)!, WEALTH);
    await this.#place(this.plain(what, salary, () => this.model.payIn(party, WEALTH)));
  }

  start(onFailure: (error: unknown) => void): void {
    this.#isRunning = true;
    this.#loop = (async () => {
      for (; this.#isRunning; await sleep(PAUSE_MS))
        await this.#place(this.#unanswered ?? this.#draw(), () => this.#isRunning);
    })().catch(onFailure);
  }

  /** An order may be left without an answer. */
  async halt(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  /** Afterwards every order has its answer, and so have these last ones. */
  async finish(last: readonly Order[] = []): Promise<void> {
    await this.halt();
    if (this.#unanswered !== null) await this.#place(this.#unanswered);
    for (const order of last) await this.#place(order);
  }

  /** Sends acknowledged orders again. Each is booked now, or was before. */
  async resend(orders: readonly Order[]): Promise<string[]> {
    const statuses: string[] = [];
    for (const order of orders) {
      const status = (await this.#untilAnswered(order))!;
      if (!BOOKED.includes(status)) throw new Error(`${order.what}, sent again, got ${status}`);
      statuses.push(status);
    }
    return statuses;
  }

  async #place(order: Order, goesOn?: () => boolean): Promise<void> {
    this.#unanswered = order;
    const wasBlocked = this.blocked.has(order.payer!);
    const wasUpgraded = this.institution.version >= 4;
    const status = await this.#untilAnswered(order, goesOn);
    if (status === null) return;
    this.#unanswered = null;
    if (order.needsUpgrade && status === 'release_too_old' && !wasUpgraded) return;
    if (order.refusal !== undefined) {
      if (status !== order.refusal && status !== 'id_already_failed')
        throw new Error(`${order.what} got ${status} in place of ${order.refusal}`);
    } else if (status === 'created' || status === 'exists') {
      order.book();
      this.acknowledged.push({ ...order, day: this.model.day, answeredMs: Date.now() });
    } else if (!STOPPED.test(status) || !(wasBlocked || this.blocked.has(order.payer!)))
      throw new Error(`${order.what} was refused with ${status}`);
  }

  async #untilAnswered(
    { what, send }: Pick<Order, 'what' | 'send'>,
    goesOn = () => true,
  ): Promise<string | null> {
    for (const end = performance.now() + UNANSWERED_MS_MAX; goesOn(); await sleep(PAUSE_MS)) {
      try {
        return await send();
      } catch (error) {
        if (error instanceof BankError && !(error instanceof BusyError)) return error.code;
        const isUnknown =
          error instanceof BusyError ||
          (error instanceof ClientError && UNKNOWN.includes(error.code));
        if (!isUnknown || performance.now() > end)
          throw new Error(`${what} got no answer`, { cause: error });
      }
    }
    return null;
  }

  #draw(): Order {
    const pay = () => this.#pay();
    const save = () => this.#save();
    const payments = [pay, pay, () => this.#hold(), () => this.#endHold()];
    const credit = [() => this.#borrow(), () => this.#repay(), () => this.#takeLoan()];
    const others = [save, save, () => this.#creditLate(), () => this.#payFee(), ...this.moreKinds];
    const kinds = this.paysOnly ? payments : [...payments, ...credit, ...others];
    return this.random.pick(kinds)() ?? pay();
  }

  #pay(): Order {
    const { from, to, transfer } = this.drawPayment();
    const text = this.random.chance(0.5) ? `Private ${transfer.id.toString(36)}` : undefined;
    const noted = { ...transfer, ...(text && { note: { text } }) };
    const book = () => this.model.move(from, to, transfer.amount);
    return { ...this.plain('a payment', noted, book), payer: from, text };
  }

  #hold(): Order {
    const { from, to, transfer: plain } = this.drawPayment();
    const transfer = pending(plain);
    const book = () => {
      this.model.credit(from, 0n, transfer.amount);
      this.#holds.push({ transfer, from, to });
    };
    return { ...this.plain('a hold', transfer, book), payer: from };
  }

  /** Some holds last for months. */
  #endHold(): Order | null {
    if (this.#holds.length < 10) return null;
    const hold = this.random.pick(this.#holds);
    const { transfer, from, to } = hold;
    const amount = this.random.pick([0n, transfer.amount / 2n, transfer.amount]);
    const end =
      amount === 0n ? voidOf(transfer, { id: id() }) : post(transfer, { id: id(), amount });
    return this.plain('the end of a hold', end, () => {
      this.#holds.splice(this.#holds.indexOf(hold), 1);
      this.model.credit(from, 0n, -transfer.amount);
      this.model.move(from, to, amount);
    });
  }

  #payFee(): Order {
    const { from, to, transfer } = this.drawPayment();
    const forced = { ...transfer, flags: TransferFlag.overdrawing };
    const book = () => this.model.move(from, to, transfer.amount);
    return { ...this.plain('an overdrawing payment', forced, book), payer: from };
  }

  #borrow(): Order {
    const [line, order] = [this.#payersLine(), this.#roundOrder()];
    const send = () => this.#loanOf(line.party, 0).then((loan) => bookDraw(loan, order));
    return bankOrder('a draw', order.id, send, () => this.#lend(line, order.amount));
  }

  #repay(): Order | null {
    const [line, { amount: principal }] = [this.#payersLine(), this.#roundOrder()];
    if (principal > line.principal) return null;
    const order = { id: id(), amount: principal + line.interest };
    const send = () => this.#loanOf(line.party, 0).then((loan) => bookRepayment(loan, order));
    const book = () => {
      this.model.credit(line.party, -line.interest);
      line.interest = 0n;
      this.#lend(line, -principal);
    };
    return { ...bankOrder('a repayment', order.id, send, book), payer: line.party };
  }

  #takeLoan(): Order | null {
    const { loans, day } = this.model;
    if (loans.filter(({ principal }) => principal > 0n).length >= LOANS_MAX) return null;
    const [party, part] = [this.random.pick(BORROWERS), this.#roundOrder().amount];
    const order = { id: id(), amount: part * BigInt(INSTALMENTS) };
    const number = loans.length + 1;
    const send = async () => {
      const { loan } = await openInstalmentLoan(this.institution, {
        ...{ party, number, product: CREDIT, principal: order.amount, method: 'equal-principal' },
        ...{ count: INSTALMENTS, every: PERIOD_DAYS, step: 'days', start: day },
      });
      return bookDraw(loan, order);
    };
    return bankOrder('an instalment loan', order.id, send, () => {
      loans.push({ party, number, paidOut: day, part, principal: 0n, interest: 0n });
      this.#lend(loans.at(-1)!, order.amount);
    });
  }

  #save(): Order {
    const [party, { id, amount }] = [this.random.pick(this.payers), this.#roundOrder()];
    const known = this.model.savings.find((one) => one.party === party);
    if (known === undefined) {
      const send = () => openDeposit(this.institution, { party, number: 1, product: SAVINGS });
      const savings = { party, principal: 0n, interest: 0n, openedOn: this.model.day };
      const book = () => void this.model.savings.push(savings);
      return bankOrder('new savings', undefined, send, book);
    }
    const saved = amount <= known.principal && this.random.chance(0.4) ? -amount : amount;
    const send = async () => {
      const deposit = (await Deposit.find(this.institution, party, 1))!;
      const way = [deposit.account('current'), deposit.account('principal')];
      const [debit, credit] = saved > 0n ? way : way.reverse();
      return (await this.client.transfer({ ...payment(debit!, credit!, amount), id })).status;
    };
    const book = () => {
      known.principal += saved;
      this.model.credit(party, -saved);
    };
    return { what: `a transfer of savings, ${id}`, id, payer: party, send, book };
  }

  /** Draws a credit to savings with an earlier value day, which may precede the archive horizon or a restore. */
  #creditLate(): Order | null {
    const { model, random } = this;
    if (model.savings.length === 0) return null;
    const [savings, order] = [random.pick(model.savings), this.#roundOrder()];
    const valueDay = Math.max(savings.openedOn, model.day - random.integer(0, LATE_DAYS_MAX));
    const send = async () => {
      const deposit = (await Deposit.find(this.institution, savings.party, 1))!;
      const accountId = deposit.account('principal');
      return creditAsOf(this.institution, { ...order, accountId, valueDay });
    };
    const book = () => model.creditAsOf(savings, order.amount, valueDay);
    return { ...bankOrder('a late credit', order.id, send, book), needsUpgrade: true };
  }

  drawPayment(): { from: bigint; to: bigint; transfer: NewTransfer } {
    const from = this.random.pick(this.payers);
    const to = this.random.pick([...this.payers, ...BORROWERS].filter((party) => party !== from));
    const amount = BigInt(this.random.integer(2, 500_00));
    return {
      from,
      to,
      transfer: payment(this.accounts.get(from)!, this.accounts.get(to)!, amount),
    };
  }

  /** Unpaid interest on a credit line is arrears, for which an instalment loan would be refused. */
  #payersLine(): Debt {
    return this.random.pick(this.model.lines.filter(({ party }) => this.payers.includes(party)));
  }

  #roundOrder(): { id: bigint; amount: bigint } {
    return { id: id(), amount: ROUND * BigInt(this.random.integer(1, 99)) };
  }

  plain(what: string, transfer: NewTransfer, book: () => void): Order {
    const send = async () => (await this.client.transfer(transfer)).status;
    return { what: `${what}, ${transfer.id}`, id: transfer.id, send, book };
  }

  #loanOf(party: bigint, number: number): Promise<Loan> {
    return Loan.load(this.institution, party, number);
  }

  #lend(debt: Debt, amount: bigint): void {
    debt.principal += amount;
    this.model.credit(debt.party, amount);
  }
}
