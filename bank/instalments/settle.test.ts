// Random lives of loans, on books that are only sums. `.ci/long loans` runs 10,000.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { id } from '../../client/id.ts';
import type { Account, NewTransfer } from '../../client/index.ts';
import { OwnCode, TransferCode } from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { costOfDays, EXACT_UNIT, type Movement } from '../interest/accrual.ts';
import { DAY_COUNTS } from '../interest/day-count.ts';
import { DEBTS, EARLY, ROUNDINGS, type Terms } from '../interest/terms.ts';
import { Loan } from '../loans/loan.ts';
import { type Agreement, METHODS } from '../schedule/agreement.ts';
import type { Amortization } from '../schedule/amortization.ts';
import { timingIn } from './agreement.ts';
import type { LoanEvent, NewLoanEvent } from './events.ts';
import { replay } from './history.ts';
import { eventsWith, type LoanState } from './loan-state.ts';
import { settle } from './settle.ts';

const START = 19_750;
const OWN = { ...OwnCode, arrearsContra: 9090, recoveries: 4030 };
const own = (name: keyof typeof OWN) => BigInt(OWN[name]);
const institution = {
  own,
  ledger: { number: 1 },
  secret: 1n,
  firstDay: START,
  formerFirstDays: [],
  amountText: String,
  clock: { newId: id },
} as unknown as Institution;

class Books {
  readonly loan: Loan;
  today = START;
  events: LoanEvent[] = [];
  /** Interest that the daily totals have booked as income, in fractions of a minor unit. */
  totals = 0n;
  charged = { through: START - 1, carried: 0n, dropped: 0n };
  readonly #balances = new Map<bigint, bigint>();
  readonly #movements: Movement[] = [];
  readonly #overrides: { from: number; rate: number | null }[] = [];
  readonly #agreement: Agreement;
  readonly present: { -readonly [Field in keyof Omit<BankState, 'today'>]: BankState[Field] };

  constructor(agreement: Agreement, terms: Terms[]) {
    const contract = { product: 1, margin: 0, dueDate: 0, firstDay: START, number: 1 };
    this.loan = new Loan(institution, 7n, { ...contract, instalments: timingIn(agreement, false) });
    this.#agreement = agreement;
    this.present = { terms, rulesV2From: 0, rulesV3From: 0, rulesV4From: 0, backdated: [] };
  }

  of(name: Parameters<Loan['account']>[0] | keyof typeof OWN): bigint {
    return (
      this.#balances.get(
        name in OWN ? own(name as 'cash') : this.loan.account(name as 'current'),
      ) ?? 0n
    );
  }

  get state(): LoanState {
    const { loan, today, events, charged } = this;
    const account = (name: Parameters<Loan['account']>[0]) =>
      ({ id: loan.account(name), debitsPosted: this.of(name), creditsPosted: 0n }) as Account;
    const accruals = this.#overrides.map(({ rate }) => ({ timestamp: 0n, rate }));
    const version = { number: events.length, undrawn: account('undrawn') };
    const principal = { opening: 0n, movements: this.#movements };
    return {
      ...{ ...this.present, today },
      history: { loan, agreement: this.#agreement, version, events, accruals },
      uncharged: { loan, charged, principal, interestDue: account('interestDue') },
      pricing: { ...loan.contract, overrides: this.#overrides },
      accounts: (['feesDue', 'overdue', 'ownTerms'] as const).map(account),
    };
  }

  get amortization(): Amortization {
    const { state } = this;
    return replay(state.history, state, this.events, this.today).amortization;
  }

  book(decide: (amortization: Amortization, isBehind: boolean) => NewLoanEvent | null): void {
    const { state, loan } = this;
    const settled = settle(state, decide);
    if (settled instanceof BankError) throw settled;
    if (settled === null) return;
    const { kind, amount } = settled.event;
    if (kind === 'draw')
      this.#post(loan.transfer(2, loan.account('principal'), loan.account('current'), amount));
    if (kind === 'fee')
      this.#post(loan.transfer(3, loan.account('feesDue'), own('feeIncome'), amount));
    for (const transfer of settled.transfers) this.#post(transfer);
    this.events = eventsWith(state, settled.event);
  }

  /** Each day has its total, and then the day's work collects if the borrower `pays`. */
  liveTo(day: number, pays: boolean): void {
    for (let next = this.amortization.nextDue; this.today < day;) {
      const { terms, pricing } = this.state;
      this.totals += this.of('principal') * costOfDays(terms, pricing, this.today, this.today);
      this.today += 1;
      if (this.today < next && this.of('overdue') + this.of('ownTerms') === 0n) continue;
      this.book(({ payable, nextDue }, isBehind) => {
        next = nextDue;
        const amount = pays ? payable : 0n;
        return amount > 0n || isBehind ? { kind: 'collection', day: this.today, amount } : null;
      });
    }
  }

  #post({ debitAccountId, creditAccountId, amount, code, ...data }: NewTransfer): void {
    for (const [id, change] of [
      [debitAccountId, amount],
      [creditAccountId, -amount],
    ] as const) {
      this.#balances.set(id, (this.#balances.get(id) ?? 0n) + change);
      if (id === this.loan.account('principal'))
        this.#movements.push({ day: this.today, countsFrom: this.today, amount: change });
    }
    if (code === TransferCode.accrual)
      this.#overrides.push({
        from: this.today,
        rate: data.userData64 ? Number(data.userData64) - 1 : null,
      });
    if (code === TransferCode.charge)
      this.charged = {
        through: data.userData32!,
        carried: 0n,
        dropped: BigInt.asIntN(128, data.userData128!) >> 32n,
      };
    const limited = (['principal', 'interestDue', 'feesDue', 'overdue', 'writtenOff'] as const).map(
      (name) => this.of(name),
    );
    if ([...limited, -this.of('suspense')].some((balance) => balance < 0n))
      throw new Error(`the ledger would refuse a transfer with code ${code}`);
  }
}

const maybe = <T>(one: fc.Arbitrary<T>) => fc.option(one, { nil: undefined, freq: 2 });
const rates = fc.nat(400_000);
const lives = fc.record({
  count: fc.integer({ min: 1, max: 6 }),
  isMonthly: fc.nat(7).map((one) => one === 0),
  firstDays: maybe(fc.integer({ min: 1, max: 40 })),
  method: fc.constantFrom(...METHODS),
  interestOnly: fc.constantFrom(0, 0, 2),
  balloon: fc.constantFrom(0n, 0n, 400_00n),
  dayCount: fc.constantFrom(...DAY_COUNTS),
  rounding: fc.constantFrom(...ROUNDINGS),
  repayment: fc.shuffledSubarray([...DEBTS], { minLength: 3 }),
  early: fc.constantFrom(...EARLY),
  principal: fc.bigInt(400_00n, 90_000_00n),
  rate: rates,
  late: maybe(
    fc.record({
      penaltyRate: rates,
      fee: fc.bigInt(0n, 20_00n),
      feeDays: fc.nat(3),
      nonAccrualDays: fc.nat(6),
    }),
  ),
  events: fc.array(
    fc.record({
      gap: fc.nat(9),
      pays: fc.boolean(),
      kind: fc.constantFrom(
        'change',
        'change',
        'change',
        'repay',
        'lower',
        'fee',
        'waive',
        'refund',
        'undo',
        'write-off',
        'backdate',
      ),
      shift: fc.constantFrom(0, 0, 0, -1, -4, -11, 2, 6),
      share: fc.bigInt(1n, 100n),
      rate: maybe(rates),
      count: maybe(fc.integer({ min: 1, max: 6 })),
      move: fc.constantFrom(
        {},
        {},
        { holiday: 1 },
        { holiday: 2, withoutInterest: true },
        { nextDue: 3 },
        { nextDue: 17 },
        { pauseUntil: 5 },
      ),
      arrears: maybe(fc.constantFrom('capitalise', 'spread')),
    }),
    { maxLength: 7, size: 'max' },
  ),
  daysEarly: fc.array(fc.constantFrom(0, 0, 1, 4, 30, 70), { minLength: 4, maxLength: 4 }),
});
type Life = typeof lives extends fc.Arbitrary<infer One> ? One : never;

function happen(
  books: Books,
  { kind, shift, share, move, ...asked }: Life['events'][number],
): void {
  const { today, events } = books;
  const day = Math.max(START, today + shift);
  const past = Math.min(day, today);
  if (kind === 'change') {
    const { rate, count, arrears } = asked;
    const days = Object.entries(move).map(([name, value]) => [
      name,
      /Due|Until/.test(name) ? day + Number(value) : value,
    ]);
    const given = Object.entries({ rate, count, arrears }).filter(
      ([, value]) => value !== undefined,
    );
    books.book(() => ({
      kind,
      day,
      amount: 0n,
      change: { day, ...Object.fromEntries([...days, ...given]) },
    }));
  } else if (kind === 'repay' || kind === 'lower') {
    const change = kind === 'lower' && { change: { day: past, lowersInstalment: true } };
    books.book(({ payOff }) => ({
      kind: 'repayment',
      day: past,
      amount: (payOff * share) / 150n,
      ...change,
    }));
  } else if (kind === 'fee') books.book(() => ({ kind, day: today, amount: share }));
  else if (kind === 'waive' && shift === 0)
    books.book(({ owed, accruedNotDue }) => ({
      kind: 'waiver of interest',
      day: today,
      amount: ((owed.interest + accruedNotDue) * share) / 100n,
    }));
  else if (kind === 'waive' || kind === 'refund') {
    books.book(({ fees }) => ({
      kind: kind === 'waive' ? 'waiver of fees' : kind,
      day: today,
      amount: share * 20n,
      shares: fees.sharesOf(kind === 'waive' ? 'waived' : 'refunded', share * 20n),
    }));
  } else if (kind === 'backdate' && past < today && books.present.backdated.length === 0) {
    const [first] = books.present.terms;
    const rate = asked.rate ?? 0;
    books.present.terms = [first!, { ...first!, from: today, rate }];
    books.present.backdated = [{ product: 1, from: past, to: today, rate, enteredOn: today }];
    books.book(() => ({ kind: 'repricing', day: today, amount: 1n }));
  } else if (kind === 'write-off') {
    books.book(({ payOff }) => ({ kind, day: today, amount: payOff }));
    expect([books.of('suspense'), books.amortization.payOff]).toEqual([0n, 0n]);
    books.liveTo(today + Math.abs(shift), false);
    books.book(() => ({ kind: 'reversal', day: today, amount: BigInt(events.length) }));
  } else if (kind === 'undo') {
    const undone = events[Number(share) % events.length]!;
    if (!['draw', 'fee', 'reversal', 'repricing'].includes(undone.kind))
      books.book(() => ({ kind: 'reversal', day: undone.day, amount: BigInt(undone.version) }));
  }
}

function live({
  isMonthly,
  firstDays,
  principal,
  rate,
  late,
  events,
  daysEarly,
  ...rules
}: Life): void {
  const timing =
    isMonthly || rules.dayCount === 'MONTH/12'
      ? ({ every: 1, step: 'months' } as const)
      : ({ every: 5, step: 'days' } as const);
  const agreement: Agreement = {
    ...{ ...rules, ...timing, start: START, sizedOver: 0 },
    interestOnly: Math.min(rules.interestOnly, rules.count - 1),
    ...(firstDays && { firstDue: START + firstDays }),
  };
  const books = new Books(agreement, [
    { ...agreement, product: 1, from: START, rate, ...(late && { late }) },
  ]);
  books.book(() => ({ kind: 'draw', day: START, amount: principal }));
  for (const event of events) {
    books.liveTo(books.today + event.gap, event.pays);
    happen(books, event);
  }

  // The borrower pays what is overdue, and then the schedule as it is printed.
  const pay = (amount: bigint) =>
    books.book(() => ({ kind: 'repayment', day: books.today, amount }));
  const isForecast = books.events.some(({ day }) => day > books.today);
  pay(books.amortization.payable);
  const printed = books.amortization.finish().filter(({ due }) => due > books.today);
  for (const [i, { due, principal, interest, paid }] of printed.entries()) {
    // Under `last` an early payment is an extra one.
    const days = rules.early === 'last' || isForecast ? 0 : daysEarly[i % daysEarly.length]!;
    books.liveTo(due - days, false);
    pay(principal + interest - paid);
    expect(books.amortization.due).toBe(0n);
  }
  books.liveTo(Math.max(books.today, printed.at(-1)?.due ?? 0) + 1, false);
  pay(0n);

  expect(books.amortization.payOff).toBe(0n);
  const names = [
    'principal',
    'interestDue',
    'feesDue',
    'suspense',
    'overdue',
    'ownTerms',
    'writtenOff',
    'losses',
  ] as const;
  expect(names.filter((name) => books.of(name) !== 0n)).toEqual([]);
  // What the totals have accrued beyond whole minor units stays, as for every loan.
  const { dropped } = books.charged;
  const income =
    books.totals - dropped - (books.of('interestIncome') + books.of('feeIncome')) * EXACT_UNIT;
  expect(income).toBe(books.of('current') * EXACT_UNIT);
  expect(dropped / EXACT_UNIT).toBe(0n);
}

const PLAIN: Life = {
  ...{ count: 1, isMonthly: true, firstDays: undefined, method: 'equal-instalments' },
  ...{ interestOnly: 0, balloon: 0n, dayCount: 'ACT/365', rounding: 'nearest', early: 'next' },
  ...{ repayment: [...DEBTS], principal: 34_168_08n, rate: 0, late: undefined },
  ...{ events: [], daysEarly: [0] },
};
const event = (gap: number, more: Partial<Life['events'][number]>): Life['events'][number] => ({
  ...{ gap, pays: false, kind: 'change', shift: 0, share: 1n, move: {} },
  ...{ rate: undefined, count: undefined, arrears: undefined, ...more },
});

it('has the same suspense however often the loan was replayed on the way', () => {
  const late = { penaltyRate: 0, fee: 0n, feeDays: 0, nonAccrualDays: 1 };
  const [moved, dearer] = [
    event(0, { move: { nextDue: 3 } }),
    event(8, { shift: -4, rate: 136_767 }),
  ];
  live({ ...PLAIN, late, events: [moved, dearer, event(8, { kind: 'write-off' })] });
});

it('costs no more if the rest of an instalment that is partly paid comes early too', () => {
  const capitalised = event(1, { pays: true, shift: -4, arrears: 'capitalise' });
  live({
    ...{ ...PLAIN, count: 3, firstDays: 1, principal: 400_00n, balloon: 400_00n },
    ...{ dayCount: 'ACT/360', rounding: 'carry', repayment: ['fees', 'principal', 'interest'] },
    ...{ events: [event(0, { rate: 67_499 }), event(5, {}), capitalised], daysEarly: [4, 0] },
  });
});

it('costs no more if the rest of a partly paid instalment comes before an earlier one is due', () => {
  live({
    ...{ ...PLAIN, count: 3, isMonthly: false, firstDays: 9, balloon: 400_00n },
    ...{ principal: 55_885_24n, rate: 183_621, dayCount: 'ACT/360', rounding: 'carry' },
    ...{ events: [event(0, { kind: 'repay', share: 100n })], daysEarly: [1, 30, 0] },
  });
});

it('costs no more if the rest of a partly paid instalment comes before an interest-only one is due', () => {
  live({
    ...{ ...PLAIN, count: 5, interestOnly: 2, firstDays: 39, balloon: 400_00n },
    ...{ principal: 29_884_65n, rate: 260_691, dayCount: 'ACT/360' },
    ...{ events: [event(9, { kind: 'repay', share: 53n })], daysEarly: [0, 1, 70, 0, 0] },
  });
});

it('leaves no cent overdue if new terms meet deferred interest and prepaid interest', () => {
  const events = [
    event(5, { rate: 770, count: 4, arrears: 'capitalise' }),
    event(7, { kind: 'repay', share: 71n }),
    event(11, { kind: 'repay', share: 65n }),
    event(9, { move: { nextDue: 17 } }),
  ];
  live({
    ...{ ...PLAIN, firstDays: 1, method: 'equal-principal', principal: 980_58n, rate: 119_501 },
    ...{ dayCount: 'ACT/360', rounding: 'carry', repayment: ['fees', 'principal', 'interest'] },
    ...{ events, daysEarly: [4, 0, 0] },
  });
});

it('ends at 0 without arrears if the printed schedule is paid on time or early, and has earned what was paid', async () => {
  await fc.assert(fc.property(lives, live), {
    numRuns: process.env.EVENKEEL_EXHAUSTIVE ? 10_000 : 60,
  });
}, 1_800_000);
