import { describe, expect, it, vi } from 'vitest';
import { BorrowerCode, numberedId, siblingId } from '../bank/basics/chart.ts';
import { derivedId } from '../bank/basics/derived-id.ts';
import { principalIdsOf } from '../bank/customers/current.ts';
import {
  BankError,
  bookRepayment,
  cancelLoan,
  changeLoan,
  chargeFee,
  correct,
  draw,
  formatDay,
  Institution,
  Loan,
  LoanImport,
  loanBook,
  openAccount,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  parseDay,
  previewChange,
  previewRepayment,
  profitAndLoss,
  type RunningLoan,
  readSchedule,
  repay,
  repriceLoans,
  reverseRepayment,
  standingOf,
  TransferCode,
  undoOrder,
  waive,
  writeOff,
} from '../bank/index.ts';
import { id } from '../client/index.ts';
import { FIRST, MIGRATION, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const EVEN = { ...TERMS, rounding: 'even' };
const WHY = { text: 'Goodwill' };
/** 3,000.00 cost 3.00 a day. Each of the instalments has 1,000.00 of principal. */
const ASKED = {
  number: 1,
  product: 1,
  principal: 3_000_00n,
  count: 3,
  every: 4,
  step: 'days',
  method: 'equal-principal',
} as const;

async function lent(terms: object = {}, asked: object = {}, fields: object = {}) {
  const bank = await newBank([{ ...EVEN, ...terms }], fields);
  const { institution } = bank;
  const { party, accountId: current } = await bank.customer(0n, 2);
  const { loan } = await openInstalmentLoan(institution, { ...ASKED, party, ...asked });
  await draw(loan, { id: id(), amount: ASKED.principal });
  const cash = institution.own('cash');
  await bank.pay(current, cash, ASKED.principal);
  return {
    ...{ ...bank, loan, current },
    salary: (amount: bigint) => bank.pay(cash, current, amount),
    async resultOf(from: number, to = from) {
      return (await profitAndLoss(institution, { from: FIRST + from, to: FIRST + to })).result;
    },
    rows: async () => rowsOf(await readSchedule(loan)),
  };
}

const rowsOf = ({ instalments }: Awaited<ReturnType<typeof readSchedule>>) =>
  instalments
    .map(({ due, principal, interest }) => `${due - FIRST}:${principal}+${interest}`)
    .join(' ');
const message = (asked: Promise<unknown>) => asked.then(() => 'done', String);

it('collects a first instalment on the chosen day, and refuses one before the payout', async () => {
  const bank = await lent({}, { firstDue: FIRST + 6 });
  expect(await bank.rows()).toBe('6:100000+1800 10:100000+800 14:100000+400');
  await bank.salary(5_000_00n);
  await bank.liveThrough(4);
  expect(await bank.balance(bank.current)).toBe(5_000_00n);
  await bank.liveThrough(5);
  expect(await bank.balance(bank.current)).toBe(3_982_00n);
  const again = (more: object) =>
    openInstalmentLoan(bank.institution, { ...ASKED, party: bank.loan.party, ...more });
  expect(await message(again({}))).toMatch(/first-due: .*different/);
  expect(await message(again({ number: 2, firstDue: FIRST + 6 }))).toMatch(
    /first-due: must be after the payout/,
  );
});

describe('new terms', () => {
  it('are previewed, booked once, and change the income from their day on', async () => {
    const bank = await lent();
    await bank.salary(5_000_00n);
    const terms = { from: FIRST + 2, rate: 120_000, holiday: 1 };
    const preview = await previewChange(bank.loan, terms);
    expect(bank.institution.version).toBe(2);
    expect(rowsOf(preview)).toBe('8:100000+1200 12:100000+267 16:100000+133');
    expect(await bank.rows()).toBe('4:100000+1200 8:100000+800 12:100000+400');
    const order = { id: id(), ...terms, note: WHY };
    const both = await Promise.all([changeLoan(bank.loan, order), changeLoan(bank.loan, order)]);
    expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(await refusal(changeLoan(bank.loan, { ...order, holiday: 2 }))).toBe('id_used');
    await bank.liveThrough(6);
    expect([await bank.resultOf(1), await bank.resultOf(2), await bank.resultOf(6)]).toEqual([
      3_00n,
      1_00n,
      1_00n,
    ]);
    expect(await bank.balance(bank.current)).toBe(5_000_00n);
    await bank.liveThrough(16);
    expect(await bank.rows()).toBe(rowsOf(preview));
    expect(await bank.balance(bank.current)).toBe(1_984_00n);
    expect(await bank.resultOf(0, 16)).toBe(16_00n);
    expect((await readSchedule(bank.loan)).changes).toMatchObject([
      { id: order.id, day: FIRST + 2, reason: WHY.text },
    ]);
    expect(await refusal(changeLoan(bank.loan, { id: id(), count: 2 }))).toBe('loan_ended');
    expect(await changeLoan(bank.loan, order)).toEqual({ isNew: false, day: FIRST + 2 });
  });

  it('of a closed day book the difference today, and can be undone', async () => {
    const bank = await lent();
    await bank.salary(1_012_00n);
    await bank.liveThrough(4);
    const order = { id: id(), from: FIRST, rate: 0 };
    await changeLoan(bank.loan, order);
    expect(await standingOf(bank.loan)).toMatchObject({ principal: 1_988_00n, owed: 1_988_00n });
    await bank.liveThrough(5);
    expect([await bank.resultOf(0, 4), await bank.resultOf(5)]).toEqual([14_00n, -14_00n]);
    await undoOrder(bank.loan, { id: id(), orderId: order.id });
    expect(await refusal(undoOrder(bank.loan, { id: id(), orderId: order.id }))).toBe(
      'already_reversed',
    );
    await bank.liveThrough(6);
    expect(await bank.resultOf(0, 6)).toBe(18_00n);
    expect(await bank.rows()).toBe('4:100000+1200 8:100000+800 12:100000+400');
  });

  it('add arrears to the principal', async () => {
    const bank = await lent();
    expect(await message(changeLoan(bank.loan, { id: id(), arrears: 'spread' }))).toMatch(
      /arrears: nothing is overdue/,
    );
    await bank.liveThrough(5);
    await changeLoan(bank.loan, { id: id(), arrears: 'capitalise', count: 4 });
    expect(await standingOf(bank.loan)).toMatchObject({
      principal: 3_012_00n,
      interest: 0n,
      due: 0n,
      daysPastDue: 0,
    });
    expect((await loanBook(bank.institution)).bands[0]).toMatchObject({
      loans: 1,
      principal: 3_012_00n,
    });
    await bank.salary(5_000_00n);
    await bank.liveThrough(20);
    expect(await standingOf(bank.loan)).toMatchObject({ owed: 0n });
    expect(await bank.resultOf(0, 20)).toBe(2_000_00n - (await bank.balance(bank.current)));
  });

  it('let an early payment lower the instalment, until it bounces', async () => {
    const bank = await lent({ early: 'last' });
    const early = { amount: 1_500_00n, paysIn: true, lowersInstalment: true };
    const lower = '0:150000+0 4:50000+600 8:50000+400 12:50000+200';
    expect(rowsOf(await previewRepayment(bank.loan, early))).toBe(lower);
    const repaymentId = id();
    await bookRepayment(bank.loan, { id: repaymentId, ...early });
    expect(await bank.rows()).toBe(lower);
    await reverseRepayment(bank.loan, { id: id(), repaymentId });
    expect(await bank.rows()).toBe('4:100000+1200 8:100000+800 12:100000+400');
    expect(await bank.balance(bank.current)).toBe(0n);
  });
});

describe('a backdated rate of a product', () => {
  const backdate = (file: { terms: object[] }, terms: object, backdates = true) =>
    openInstitution(
      client,
      parseCharter({ ...file, terms: [...file.terms, { ...EVEN, ...terms }] }),
      { backdates },
    );
  const HALF = { from: '2024-01-03', rate: '18%' };

  it.each(['at once', "by the day's work"])(
    'reaches loans and credit lines %s, once',
    async (how) => {
      const bank = await lent();
      const line = await bank.lend(1_000_00n);
      await bank.liveThrough(3);
      await repay(bank.loan, { id: id(), amount: 1_012_00n, paysIn: true });
      await bank.liveThrough(5);
      expect(await message(backdate(bank.file, HALF, false))).toMatch(/is closed.*--backdate/);
      const { institution } = await backdate(bank.file, HALF);
      if (how === 'at once') {
        const both = await Promise.all([repriceLoans(institution), repriceLoans(institution)]);
        expect(both[0].loans + both[1].loans).toBeGreaterThanOrEqual(2);
        expect(await repriceLoans(institution)).toMatchObject({ loans: 0 });
      }
      await bank.liveThrough(7);
      const timely = await lent();
      await backdate(timely.file, HALF, false);
      const twin = await timely.lend(1_000_00n);
      await timely.liveThrough(3);
      await repay(timely.loan, { id: id(), amount: 1_012_00n, paysIn: true });
      await timely.liveThrough(7);
      expect(await bank.rows()).toBe(await timely.rows());
      for (const one of [line, twin])
        await correct(one, { id: id(), kind: 'draw', day: FIRST + 1, amount: 500_00n });
      const net = async (one: Loan) => standingOf(one).then(({ owed, current }) => owed - current);
      expect(await net(line)).toBe(await net(twin));
      await Promise.all([bank.liveThrough(8), timely.liveThrough(8)]);
      expect(await bank.resultOf(0, 8)).toBe(await timely.resultOf(0, 8));
      expect((await backdate(bank.file, HALF, false)).addedTerms).toBe(0);
    },
  );

  it("erases a correction's note on the interest that it refunds too", async () => {
    const bank = await lent();
    const line = await bank.lend(1_000_00n);
    await bank.liveThrough(5);
    await backdate(bank.file, HALF);
    await bank.liveThrough(6);
    const order = { id: id(), day: FIRST + 1, amount: 500_00n, note: { text: 'Paula' } };
    await correct(line, { ...order, kind: 'draw' });
    const noted = async () => {
      const { rows } = await client.transferPage({ userData128: order.id, notes: true });
      return rows.filter(({ note }) => note?.text === 'Paula').map(({ code }) => code);
    };
    expect(await noted()).toContain(TransferCode.refund);
    await client.eraseNotes([order.id]);
    expect(await noted()).toEqual([]);
  });

  it('reaches a loan that gets its days only afterwards', async () => {
    const [bank, fixed, timely] = [await lent(), await lent({}, { fixedRate: 1 }), await lent()];
    const [line, twin] = [await bank.lend(1_000_00n), await timely.lend(1_000_00n)];
    const asked = { ...ASKED, party: fixed.loan.party, number: 2 };
    const { loan: undrawn } = await openInstalmentLoan(fixed.institution, asked);
    await backdate(timely.file, { ...HALF, from: '2024-01-02' }, false);
    for (const one of [bank, fixed, timely]) await one.liveThrough(1);
    for (const loan of [bank.loan, line]) await writeOff(loan, { id: id() });
    for (const { file } of [bank, fixed]) await backdate(file, { ...HALF, from: '2024-01-02' });
    for (const one of [bank, fixed, timely]) await one.liveThrough(2);
    for (const loan of [bank.loan, line]) await undoOrder(loan, { id: id() });
    const terms = { from: FIRST, margin: 0 };
    expect(rowsOf(await previewChange(fixed.loan, terms))).toBe(await timely.rows());
    await changeLoan(fixed.loan, { id: id(), ...terms });
    await correct(undrawn, { id: id(), kind: 'draw', day: FIRST, amount: ASKED.principal });
    for (const loan of [bank.loan, fixed.loan, undrawn])
      expect(rowsOf(await readSchedule(loan))).toBe(await timely.rows());
    const net = async (one: Loan) => standingOf(one).then(({ owed, current }) => owed - current);
    expect(await net(line)).toBe(await net(twin));
    for (const one of [bank, fixed]) await one.liveThrough(4);
  });

  it('leaves the days before an import as they are', async () => {
    const bank = await newBank([EVEN], { chart: [MIGRATION] });
    const running = { ...ASKED, party: 7n, every: 10, nextDue: FIRST + 4 };
    await (await LoanImport.against(bank.institution, MIGRATION.code)).book([running]);
    await bank.liveThrough(1);
    const free = parseCharter({ ...bank.file, terms: [{ ...EVEN, rate: '0%' }] });
    await repriceLoans((await openInstitution(client, free, { backdates: true })).institution);
    await bank.liveThrough(2);
    expect(await standingOf(await Loan.load(bank.institution, 7n, 1))).toMatchObject({
      owed: 3_018_00n,
    });
    expect((await profitAndLoss(bank.institution)).result).toBe(0n);
  });

  it('ends where the next terms begin, and changes nothing but a rate of loans', async () => {
    const bank = await lent();
    const file = {
      ...bank.file,
      terms: [EVEN, { ...EVEN, from: '2024-01-04', rate: '72%' }, SAVINGS],
    };
    await openInstitution(client, parseCharter(file));
    await bank.liveThrough(4);
    expect(await refusal(backdate(file, { ...HALF, dayCount: 'ACT/365' }))).toBe('terms_differ');
    expect(await refusal(backdate(file, { ...SAVINGS, ...HALF }))).toBe('terms_differ');
    await repriceLoans((await backdate(file, HALF)).institution);
    expect(await bank.rows()).toMatch(/^4:100000\+1350 /);
    expect((await readSchedule(bank.loan)).rate).toBe(720_000);
  });
});

describe('a late borrower', () => {
  const LATE = { penaltyRate: '18%', lateFee: '15.00', lateFeeDays: 1 };

  it('owes penalty interest and one fee, which a backdated payment takes away', async () => {
    const bank = await lent(LATE);
    await bank.liveThrough(4);
    expect(await readSchedule(bank.loan)).toMatchObject({ daysPastDue: 1, lateCharges: 50n });
    await bank.liveThrough(6);
    expect(await readSchedule(bank.loan)).toMatchObject({ owed: { fees: 16_50n } });
    await correct(bank.loan, {
      id: id(),
      kind: 'repayment',
      day: FIRST + 4,
      amount: 1_012_00n,
      paysIn: true,
    });
    expect(await standingOf(bank.loan)).toMatchObject({ fees: 0n, due: 0n });
    expect(await bank.balance(bank.institution.own('feeIncome'))).toBe(0n);
  });

  it('has fees and interest waived, in part or whole, with a reason', async () => {
    const bank = await lent(LATE);
    await bank.liveThrough(5);
    const waiver = (debt: 'fees' | 'interest', amount?: bigint) =>
      waive(bank.loan, { id: id(), debt, amount, note: WHY });
    expect(await message(waiver('fees', 16_01n))).toMatch(/amount: more than the 16\.00/);
    expect(await message(waive(bank.loan, { id: id(), debt: 'fees', note: {} }))).toMatch(
      /reason: missing/,
    );
    await waiver('fees', 6_00n);
    const all = { id: id(), debt: 'interest', note: WHY } as const;
    expect(await waive(bank.loan, all)).toMatchObject({ isNew: true, amount: 18_00n });
    expect(await waive(bank.loan, all)).toMatchObject({ isNew: false, amount: 18_00n });
    expect(await refusal(waiver('interest'))).toBe('nothing_owed');
    expect(await repay(bank.loan, { id: id(), amount: 4_000_00n, paysIn: true })).toEqual({
      fees: 10_00n,
      interest: 0n,
      principal: 3_000_00n,
    });
    await bank.liveThrough(6);
    expect(await bank.resultOf(0, 6)).toBe(10_00n);
  });

  it('brings no income after so many days, until the interest is paid', async () => {
    const bank = await lent({ nonAccrualDays: 2 });
    await bank.liveThrough(9);
    expect([await bank.resultOf(0, 5), await bank.resultOf(6, 9)]).toEqual([18_00n, 0n]);
    expect(await readSchedule(bank.loan)).toMatchObject({ suspended: 12_00n, payOff: 3_030_00n });
    await repay(bank.loan, { id: id(), amount: 2_024_00n, paysIn: true });
    await bank.salary(2_000_00n);
    await bank.liveThrough(12);
    expect([await bank.resultOf(10), await bank.resultOf(11), await bank.resultOf(0, 12)]).toEqual([
      7_00n,
      1_00n,
      32_00n,
    ]);
  });

  it('is written off without what was never income, and that can be undone, twice', async () => {
    const bank = await lent({ nonAccrualDays: 2 });
    await bank.liveThrough(7);
    const losses = () => bank.balance(bank.institution.own('losses'));
    const first = { id: id() };
    expect(await writeOff(bank.loan, first)).toMatchObject({ amount: 3_024_00n });
    expect(await losses()).toBe(-3_018_00n);
    const repaymentId = id();
    await repay(bank.loan, { id: repaymentId, amount: 100_00n, paysIn: true });
    expect(await message(undoOrder(bank.loan, { id: id() }))).toMatch(
      /100\.00 .* were recovered.*reverse/,
    );
    await reverseRepayment(bank.loan, { id: id(), repaymentId });
    await bank.liveThrough(9);
    const undoing = { id: id() };
    await undoOrder(bank.loan, undoing);
    expect(await undoOrder(bank.loan, undoing)).toMatchObject({ isNew: false });
    expect(await standingOf(bank.loan)).toMatchObject({
      claim: null,
      owed: 3_030_00n,
      daysPastDue: 6,
    });
    expect([await losses(), (await loanBook(bank.institution)).writtenOff.loans]).toEqual([0n, 0]);
    expect(await refusal(undoOrder(bank.loan, { id: id() }))).toBe('order_unknown');
    await bank.liveThrough(10);
    expect(await writeOff(bank.loan, { id: id() })).toMatchObject({ amount: 3_033_00n });
    expect(await writeOff(bank.loan, first)).toMatchObject({ isNew: false, amount: 3_024_00n });
    await undoOrder(bank.loan, { id: id() });
    await bank.liveThrough(11);
    expect(await bank.resultOf(0, 11)).toBe(18_00n);
  });
});

it('waives on a credit line, and undoes its write-off', async () => {
  const bank = await newBank();
  const line = await bank.lend(1_000_00n);
  await chargeFee(line, { id: id(), amount: 7_00n });
  await bank.close(2);
  expect(await waive(line, { id: id(), debt: 'interest', amount: 1_00n, note: WHY })).toMatchObject(
    { amount: 1_00n },
  );
  expect(await refusal(waive(line, { id: id(), debt: 'fees', amount: 7_01n, note: WHY }))).toBe(
    'more_than_owed',
  );
  expect(await refusal(changeLoan(line, { id: id(), holiday: 1 }))).toBe('bad_input');
  await writeOff(line, { id: id() });
  await bank.close(4);
  await undoOrder(line, { id: id() });
  expect(await standingOf(line)).toMatchObject({
    claim: null,
    principal: 1_000_00n,
    interest: 4_00n,
    fees: 7_00n,
    undrawn: 4_000_00n,
    owed: 1_011_00n,
  });
  await correct(line, {
    id: id(),
    kind: 'repayment',
    day: FIRST + 2,
    amount: 109_00n,
    paysIn: true,
  });
  await bank.close(5);
  await bank.work();
  expect(await bank.wrong()).toEqual([]);
  // 900.00 are left, and cost 0.90 on each of four days. The waiver of 1.00 stays whole.
  expect(await writeOff(line, { id: id() })).toMatchObject({ amount: 902_60n });
});

it("takes all of a credit line's interest on the day on which its write-off is undone", async () => {
  const bank = await newBank();
  const line = await bank.lend(1_000_00n);
  await bank.close(1);
  await writeOff(line, { id: id() });
  await bank.close(11);
  await undoOrder(line, { id: id() });
  expect(await repay(line, { id: id(), amount: 2_000_00n, paysIn: true })).toMatchObject({
    interest: 12_00n,
  });
  await bank.work();
  await bank.liveThrough(13);
  expect(await standingOf(line)).toMatchObject({ owed: 0n });
  expect((await profitAndLoss(bank.institution)).result).toBe(12_00n);
});

it('cancels only a loan that was never paid out', async () => {
  const { institution, loan: drawn } = await lent();
  const { party } = drawn;
  const { loan } = await openInstalmentLoan(institution, { ...ASKED, party, number: 2 });
  const { loan: line } = await openLoan(institution, {
    party,
    product: 1,
    margin: 0,
    dueDate: 1,
    limit: 9_00n,
  });
  expect(await refusal(changeLoan(loan, { id: id(), count: 2 }))).toBe('loan_ended');
  expect(await refusal(cancelLoan(drawn, { id: id() }))).toBe('loan_paid_out');
  for (const one of [loan, line]) await cancelLoan(one, { id: id() });
  expect(await refusal(draw(loan, { id: id(), amount: 1n }))).toBe('loan_ended');
  expect(await refusal(draw(line, { id: id(), amount: 1n }))).toBe('over_limit');
  expect(await standingOf(loan)).toMatchObject({
    undrawn: 0n,
    schedule: { cancelledOn: FIRST, instalments: [] },
  });
});

describe('an imported loan', () => {
  const chart = [MIGRATION];
  const RUNNING = {
    party: 7n,
    number: 1,
    product: 1,
    every: 4,
    step: 'days',
    fixedRate: 360_000,
  } as const;

  it('goes on as the old core would have, and is imported once', async () => {
    const old = await lent({}, { method: 'equal-instalments', count: 5 });
    await old.salary(700_00n);
    await old.liveThrough(9);
    const was = await readSchedule(old.loan);
    const [, unpaid, next] = was.instalments;
    const running: RunningLoan = {
      ...{
        ...RUNNING,
        principal: was.owed.principal,
        nextDue: next!.due,
        instalment: next!.principal + next!.interest,
      },
      ...{ arrears: was.due, arrearsInterest: was.owed.interest, arrearsSince: unpaid!.due },
    };
    const bank = await newBank([{ ...EVEN, from: '2024-01-11' }], {
      firstDay: '2024-01-11',
      chart,
    });
    const importing = await LoanImport.against(bank.institution, 2990);
    expect(await importing.check([running])).toMatchObject([
      { count: 3, next: running.instalment, running: was.owed.running },
    ]);
    const both = await Promise.all([importing.book([running]), importing.book([running])]);
    expect(both.flat().filter(Boolean)).toHaveLength(1);
    const loan = await Loan.load(bank.institution, 7n, 1);
    const figures = async (one: Loan) =>
      standingOf(one).then(({ owed, due, daysPastDue, principal }) => [
        owed,
        due,
        daysPastDue,
        principal,
      ]);
    expect(await figures(loan)).toEqual(await figures(old.loan));

    await old.salary(3_000_00n);
    await bank.pay(bank.institution.own('cash'), loan.account('current'), 3_000_00n);
    for (let day = 10; day <= 20; day += 1) {
      await Promise.all([old.liveThrough(day), bank.close(day).then(() => bank.work())]);
      expect([...(await figures(loan)), ...(await bank.wrong())]).toEqual(await figures(old.loan));
    }
    const earned = (await profitAndLoss(bank.institution)).result - (await old.resultOf(10, 20));
    expect(earned >= -1n && earned <= 1n).toBe(true);
    const later = await LoanImport.against(
      await Institution.load(client, bank.institution.ledger),
      2990,
    );
    expect(await later.book([running])).toEqual([false]);
    expect(await later.check([{ ...running, principal: running.principal + 1n }])).toMatchObject([
      { code: 'loan_differs' },
    ]);
  });

  describe.each([
    ['on time', {}, 9_000_00n],
    ['with little money', { penaltyRate: '36%' }, 150_00n],
    ['without money', { penaltyRate: '36%', nonAccrualDays: 5 }, 0n],
  ])('of a borrower who pays %s', (_, late, money) => {
    const running = { ...RUNNING, principal: 2_000_00n, count: 5 };
    const arrears = { arrears: 300_00n, arrearsInterest: 20_00n, arrearsSince: FIRST - 1 };
    const file: RunningLoan[] = [
      { ...running, party: 1n, nextDue: FIRST + 3 },
      { ...running, party: 2n, nextDue: FIRST + 3, ...arrears, fees: 5_00n },
      { ...running, party: 3n, nextDue: FIRST },
      { ...running, party: 4n, nextDue: FIRST + 1, every: 2 },
      { ...running, party: 5n, nextDue: FIRST + 8, every: 10 },
      { ...ASKED, party: 6n, nextDue: FIRST + 8, every: 10 },
    ];

    /**
     * Returns the books after an import that is killed after `done` loans, with the accounts of one
     * more created, and is repeated 5 days later.
     */
    async function booksAfter(done: number) {
      const terms = { ...EVEN, ...late };
      const bank = await newBank([terms], { chart });
      const { institution } = bank;
      for (const { party } of file) {
        const { accountId } = await openAccount(institution, { party });
        if (money > 0n) await bank.pay(institution.own('cash'), accountId, money);
      }
      const first = await LoanImport.against(institution, 2990, 'loans.csv');
      await first.book(file.slice(0, done));
      const killed = vi.spyOn(client, 'createTransfers').mockRejectedValue(new Error('killed'));
      await first.book(file.slice(done, done + 1)).catch(() => {});
      killed.mockRestore();
      await bank.liveThrough(4);
      const cheaper = {
        ...bank.file,
        terms: [terms, { ...terms, from: '2024-01-03', rate: '18%' }],
      };
      await openInstitution(client, parseCharter(cheaper), { backdates: true });
      await repriceLoans(institution);
      const again = await LoanImport.against(institution, 2990, 'loans.csv');
      const plans = await again.check(file);
      const created = [
        ...(await again.book(file.slice(0, 2))),
        ...(await again.book(file.slice(2))),
      ];
      expect(created).toEqual(file.map((_, i) => i >= done));
      const books = [];
      for (const day of [5, 9]) {
        await bank.liveThrough(day - 1);
        const loans = await Promise.all(file.map(({ party }) => Loan.load(institution, party, 1)));
        // A penalty becomes income with a loan's next step.
        for (const loan of 'penaltyRate' in late ? loans : [])
          await repay(loan, { id: id(), amount: 1n, paysIn: true });
        await bank.liveThrough(day);
        books.push({
          loans: await Promise.all(
            loans.map(async (loan) => {
              const { owed, due, daysPastDue, current } = await standingOf(loan);
              return { owed, due, daysPastDue, current };
            }),
          ),
          migration: await bank.balance(institution.coded('migration', 2990)),
          result: (await profitAndLoss(institution)).result,
        });
      }
      return { books, plans: plans.map((plan) => Object.assign(plan, { isKnown: true })) };
    }

    it('ends as in an import that was never killed, though days were closed before its repeat', async () => {
      const [whole, resumed] = [await booksAfter(file.length), await booksAfter(1)];
      expect(resumed.plans).toEqual(whole.plans);
      for (const [i, { result, ...books }] of whole.books.entries()) {
        expect(resumed.books[i]).toMatchObject(books);
        // The totals carry fractions of a minor unit for each day, and a charge leaves up to one for each loan.
        expect(Math.abs(Number(resumed.books[i]!.result - result))).toBeLessThanOrEqual(
          file.length,
        );
      }
    });
  });

  it('dates rows that were added to an imported file by the open day', async () => {
    const bank = await newBank([EVEN], { chart });
    const first = { ...RUNNING, principal: 1_000_00n, count: 2, nextDue: FIRST + 20 };
    await (await LoanImport.against(bank.institution, 2990, 'one row')).book([first]);
    await bank.liveThrough(2);
    const file = [first, { ...first, party: first.party + 1n }];
    for (const key of ['two rows', undefined]) {
      const plans = await (await LoanImport.against(bank.institution, 2990, key)).check(file);
      expect(plans).toMatchObject([{ asOf: FIRST }, { asOf: FIRST + 3 }]);
    }
  });

  it('takes its own as-of day if no loan of its file exists yet', async () => {
    const bank = await newBank([EVEN], { chart });
    await bank.liveThrough(2);
    const importing = await LoanImport.against(bank.institution, 2990);
    const running = { ...RUNNING, principal: 1_000_00n, count: 2, nextDue: FIRST + 2 };
    const plans = await importing.check([
      running,
      ...[-1, 4, 0].map((i) => ({ ...running, asOf: FIRST + i })),
    ]);
    expect(plans).toMatchObject([
      { message: expect.stringContaining('next-due: is before 2024-01-04') },
      ...Array(2).fill({ message: expect.stringContaining('as-of: must be from 2024-01-01') }),
      { asOf: FIRST, running: 2_00n },
    ]);
    await importing.book([{ ...running, asOf: FIRST }]);
    expect(await bank.balance(bank.institution.coded('migration', 2990))).toBe(1_002_00n);
    expect(await bank.balance(bank.institution.own('interestIncome'))).toBe(3_00n);
    expect(await importing.book([running])).toEqual([false]);
  });

  it('is booked with the amounts of one of two concurrent imports', async () => {
    const { institution } = await newBank([EVEN], { chart });
    const importing = await LoanImport.against(institution, 2990);
    const book = (principal: bigint) =>
      refusal(importing.book([{ ...RUNNING, principal, nextDue: FIRST + 1, count: 2 }]));
    const both = await Promise.all([book(100_00n), book(200_00n)]);
    expect(both.toSorted()).toEqual(['done', 'loan_differs']);
    const { principal } = await standingOf(await Loan.load(institution, 7n, 1));
    expect(principal).toBe(both[0] === 'done' ? 100_00n : 200_00n);
  });

  it('is booked once although another writer has taken its ids', async () => {
    const bank = await newBank([EVEN], { chart });
    const { institution } = bank;
    const importing = await LoanImport.against(institution, 2990);
    for (const count of [1, 2]) {
      const { party, accountId } = await bank.customer(0n);
      const running = { ...ASKED, party, nextDue: FIRST + 3 };
      const undrawn = numberedId(principalIdsOf(institution, party)[1], 1);
      const name = `the import of account ${siblingId(undrawn, BorrowerCode.undrawn)}`;
      for (const source of [name, `${institution.secret}/${name}`].slice(0, count)) {
        const taken = { id: derivedId(FIRST, source, 0) };
        expect(await bank.pay(institution.own('cash'), accountId, 1n, taken)).toBe('created');
      }
      expect([await importing.book([running]), await importing.book([running])]).toEqual([
        [true],
        [false],
      ]);
      expect((await standingOf(await Loan.load(institution, party, 1))).principal).toBe(3_000_00n);
    }
  });

  it('shares no code with a product, whichever comes first', async () => {
    const { institution, file } = await newBank([EVEN, SAVINGS], { chart });
    for (const code of [2010, 2020, 2030, 2040])
      expect(await message(LoanImport.against(institution, code))).toMatch(
        /against: .*(own|product 7)/,
      );
    await (await LoanImport.against(institution, 2990)).book([
      { ...ASKED, party: 7n, nextDue: FIRST },
    ]);
    const terms = [{ ...SAVINGS, product: 8, codes: { ...SAVINGS.codes, deposit: 2990 } }];
    expect(await message(openInstitution(client, parseCharter({ ...file, terms })))).toMatch(
      /codes.deposit: imports were booked against 2990/,
    );
  });

  it('keeps its due day if the old core has moved the next one off a holiday', async () => {
    const { institution } = await newBank([EVEN], { chart });
    const importing = await LoanImport.against(institution, 2990);
    const monthly = { ...RUNNING, every: 1, step: 'months', principal: 900_00n, count: 2 } as const;
    for (const [i, [dayOfMonth, nextDue, dues]] of (
      [
        [14, '2024-01-15', '2024-01-14 2024-02-14'],
        [31, '2024-04-02', '2024-03-31 2024-04-30'],
        [1, '2024-05-31', '2024-06-01 2024-07-01'],
      ] as const
    ).entries()) {
      const number = i + 1;
      await importing.book([
        { ...monthly, number, margin: 0, dayOfMonth, nextDue: parseDay('day', nextDue) },
      ]);
      const { instalments } = await readSchedule(await Loan.load(institution, 7n, number));
      expect(instalments.map(({ due }) => formatDay(due)).join(' ')).toBe(dues);
    }
  });

  it('is collected at once if it is due on the open day', async () => {
    const bank = await newBank([{ ...EVEN, penaltyRate: '36%' }], { chart });
    const { party } = await bank.customer(5_000_00n);
    const running = { ...ASKED, party, nextDue: FIRST };
    await (await LoanImport.against(bank.institution, 2990)).book([running]);
    await bank.liveThrough(1);
    expect(await readSchedule(await Loan.load(bank.institution, party, 1))).toMatchObject({
      payments: [{ day: FIRST, amount: 1_012_00n }],
      lateCharges: 0n,
    });
  });

  it('keeps a due day that the next month lacks, and is refused with its field', async () => {
    const { institution } = await newBank([EVEN], { chart });
    expect(await message(LoanImport.against(institution, 2991))).toMatch(
      /against: 2991 is not the code/,
    );
    const importing = await LoanImport.against(institution, 2990);
    const monthly = {
      ...RUNNING,
      every: 1,
      step: 'months',
      principal: 900_00n,
      nextDue: FIRST + 59,
      count: 3,
    } as const;
    const refusals = await importing.check([
      { ...monthly, nextDue: FIRST - 1 },
      { ...monthly, arrears: 1n },
      { ...monthly, arrearsSince: FIRST - 9 },
      { ...monthly, arrears: 900_01n, arrearsSince: FIRST - 9 },
      { ...monthly, dayOfMonth: 15 },
      { ...monthly, product: 9 },
      { ...monthly, number: 0 },
      { ...RUNNING, principal: 900_00n, nextDue: FIRST + 1, instalment: 3_00n },
    ]);
    const fields = refusals.map((one) => one instanceof BankError && one.message.split(':')[0]);
    expect(fields).toEqual([
      'next-due',
      'arrears-since',
      'arrears',
      'arrears',
      'due-day',
      'product',
      'loan',
      'instalment',
    ]);
    await importing.book([{ ...monthly, dayOfMonth: 31 }]);
    const { instalments } = await readSchedule(await Loan.load(institution, 7n, 1));
    expect(instalments.map(({ due }) => due - FIRST)).toEqual([59, 90, 120]);
  });
});
