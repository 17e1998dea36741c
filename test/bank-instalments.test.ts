import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  bookCorrection,
  bookDraw,
  bookFee,
  bookRepayment,
  chargeFee,
  correct,
  draw,
  formatDay,
  Institution,
  LaterBorrowerCode,
  LaterOwnCode,
  type Loan,
  loanBook,
  loansOf,
  type NewInstalmentLoan,
  OwnCode,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  payOffOfLine,
  planLoan,
  readSchedule,
  repay,
  reverseRepayment,
  setLimit,
  standingOf,
  TransferCode,
  writeOff,
} from '../bank/index.ts';
import { feeOf } from '../bank/loans/draw.ts';
import { id } from '../client/index.ts';
import { FIRST, refusal, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const EVEN = { ...TERMS, rounding: 'even' };
/** At 36 % a period of five days costs half a percent. */
const SHORT = { count: 3, every: 5, step: 'days' } as const;

async function bankWith(terms: object[] = [EVEN]) {
  const bank = await newBank(terms);
  const { institution } = bank;
  let today = 0;
  const move = async (loan: Loan, amount: bigint) => {
    const [cash, current] = [institution.own('cash'), loan.account('current')];
    expect((await client.transfer(loan.transfer(99, cash, current, amount))).ok).toBe(true);
  };
  const open = async (fields: Partial<NewInstalmentLoan> = {}) => {
    const party = fields.party ?? (await client.partyIn(1));
    const asked = { number: 1, product: 1, principal: 900_00n, ...SHORT, ...fields, party };
    return (await openInstalmentLoan(institution, asked)).loan;
  };
  return {
    ...bank,
    open,
    move,
    /** The borrower spends the money at once. */
    async lend(fields: Partial<NewInstalmentLoan> = {}) {
      const [loan, amount] = [await open(fields), fields.principal ?? 900_00n];
      await draw(loan, { id: id(), amount });
      await move(loan, -amount);
      return loan;
    },
    /** Closes and works each day until this one is open. */
    async goTo(day: number, runners = [institution]) {
      for (; today < day; today += 1) {
        await bank.close(today);
        const worked = (await Promise.all(runners.map((one) => bank.work(one)))).flat();
        expect(worked.map(({ refusals }) => refusals.first).join('')).toBe('');
      }
    },
    /** Gives the closing balances of yesterday by code. */
    async balances() {
      const { balances } = await institution.controlRecords.closed(FIRST + today - 1);
      return (code: number) => balances.find((one) => one.code === code)?.balance ?? 0n;
    },
  };
}

const paidOf = async (loan: Loan) => (await readSchedule(loan)).instalments.map(({ paid }) => paid);

it('collects each instalment of the plan once, with two runners, and earns its interest', async () => {
  const bank = await bankWith();
  const loan = await bank.lend();
  await bank.move(loan, 1_000_00n);
  const other = await Institution.load(client, bank.institution.ledger);
  await bank.goTo(18, [bank.institution, other]);
  const request = { ...SHORT, principal: 900_00n, rate: 360_000, start: FIRST };
  const { schedule, interest } = planLoan({ ...request, dayCount: 'ACT/360' });
  const standing = await standingOf(loan);
  expect(standing).toMatchObject({ current: 100_00n - interest, owed: 0n, daysPastDue: 0 });
  expect(standing.schedule!.payments).toMatchObject(
    schedule.map(({ due, ...split }) => ({ kind: 'collection', day: due, ...split })),
  );
  const balanceOf = await bank.balances();
  // The totals are rounded down, and the charges are not.
  expect([0n, -1n]).toContain(balanceOf(OwnCode.accrued));
  expect(balanceOf(OwnCode.interestIncome) + balanceOf(OwnCode.accrued)).toBe(-interest);
  expect(await bank.wrong()).toEqual([]);
});

it('lets a runner that is late collect as of the due days', async () => {
  const bank = await bankWith();
  const loan = await bank.lend();
  await bank.move(loan, 1_000_00n);
  await bank.close(11);
  await bank.work();
  const { payments, daysPastDue } = await readSchedule(loan);
  expect(payments).toMatchObject([
    { day: FIRST + 5, interest: 4_50n },
    { day: FIRST + 10, interest: 3_01n },
  ]);
  expect(daysPastDue).toBe(0);
});

describe('a borrower in arrears', async () => {
  const bank = await bankWith([EVEN, { ...TERMS, product: 2, graceDays: 3 }]);
  const loan = await bank.lend();
  const { party } = loan;
  const line = async (number: number, product: number) => {
    const asked = { party, number, product, margin: 0, dueDate: 28, limit: 500_00n };
    return (await openLoan(bank.institution, asked)).loan;
  };
  const [first, lenient] = [await line(0, 1), await line(7, 2)];
  const earlier = { id: id(), amount: 60n };
  await draw(first, earlier);
  const backdated = { id: id(), amount: 40n, kind: 'draw', day: FIRST } as const;
  await correct(first, backdated);

  it('has one current account for all loans, and pays in part from it', async () => {
    const loans = await loansOf(bank.institution, party);
    expect(loans.map(({ number }) => number)).toEqual([0, 1, 7]);
    expect(new Set(loans.map((one) => one.account('current'))).size).toBe(1);
    await bank.goTo(7);
    expect(await paidOf(loan)).toEqual([1_00n, 0n, 0n]);
    expect(await standingOf(loan)).toMatchObject({ daysPastDue: 2, due: 302_01n, current: 0n });
    expect((await bank.balances())(LaterBorrowerCode.overdue)).toBe(302_01n);
  });

  it('can draw only within the days of grace, and may repeat an earlier draw', async () => {
    expect(await refusal(draw(first, { id: id(), amount: 1n }))).toBe('in_arrears');
    expect((await bookDraw(first, earlier)).isNew).toBe(false);
    await draw(lenient, { id: id(), amount: 2_00n });
    await bank.goTo(9);
    expect(await refusal(draw(lenient, { id: id(), amount: 1n }))).toBe('in_arrears');
  });

  it('cannot draw by a correction either', async () => {
    const next = await bank.open({ party, number: 8 });
    for (const one of [first, lenient, next]) {
      const order = { id: id(), amount: 1n, kind: 'draw', day: FIRST + 9 } as const;
      expect(await refusal(correct(one, order))).toBe('in_arrears');
    }
    expect((await bookCorrection(first, backdated)).isNew).toBe(false);
  });

  it('is in the loan book', async () => {
    const { bands } = await loanBook(bank.institution);
    expect(bands.slice(0, 3)).toEqual([
      { fromDays: 0, toDays: 0, loans: 2, principal: 3_00n, due: 0n },
      { fromDays: 1, toDays: 30, loans: 1, principal: 900_00n, due: 300_01n },
      { fromDays: 31, toDays: 60, loans: 0, principal: 0n, due: 0n },
    ]);
  });

  it('is collected from on the day after money has come, and then draws again', async () => {
    await bank.goTo(11);
    await bank.move(loan, 700_00n);
    await bank.goTo(12);
    expect(await standingOf(loan)).toMatchObject({ daysPastDue: 0, due: 0n, current: 96_98n });
    await draw(first, { id: id(), amount: 1n });
    expect(await bank.wrong()).toEqual([]);
  });

  it('has repayments on each credit line corrected by themselves', async () => {
    const repaymentId = id();
    await repay(lenient, { id: repaymentId, amount: 1_00n });
    expect(await refusal(reverseRepayment(first, { id: id(), repaymentId }))).toBe(
      'repayment_unknown',
    );
    await reverseRepayment(lenient, { id: id(), repaymentId });
    await correct(lenient, { id: id(), amount: 50n, kind: 'repayment', day: FIRST + 7 });
    expect((await standingOf(lenient)).principal).toBe(1_50n);
    await bank.goTo(14);
    expect(await bank.wrong()).toEqual([]);
  });
});

it('counts the days past due of a credit line from its oldest unpaid charge', async () => {
  const bank = await bankWith([TERMS, { ...TERMS, product: 2, graceDays: 0 }]);
  const lines = [];
  for (const product of [1, 2]) {
    const asked = {
      party: await client.partyIn(1),
      product,
      margin: 0,
      dueDate: 3,
      limit: 2_000_00n,
    };
    lines.push((await openLoan(bank.institution, asked)).loan);
    await draw(lines.at(-1)!, { id: id(), amount: 1_000_00n });
  }
  await bank.close(34);
  await bank.work();
  const [released, strict] = lines as [Loan, Loan];
  expect(await standingOf(strict)).toMatchObject({ daysPastDue: 33, due: 33_00n });
  await draw(released, { id: id(), amount: 1n });
  expect(await refusal(draw(strict, { id: id(), amount: 1n }))).toBe('in_arrears');
  await repay(strict, { id: id(), amount: 2_00n });
  // The repayment has charged two more days, which are due next month.
  expect(await standingOf(strict)).toMatchObject({ daysPastDue: 2, due: 31_00n, interest: 33_00n });
});

it.each(['an instalment loan', 'a credit line'])('writes off %s, and recovers', async (kind) => {
  const bank = await bankWith();
  const { institution } = bank;
  const line = {
    party: await client.partyIn(2),
    product: 1,
    margin: 0,
    dueDate: 6,
    limit: 2_000_00n,
  };
  const isLine = kind === 'a credit line';
  const loan = isLine ? (await openLoan(institution, line)).loan : await bank.open();
  expect(await refusal(writeOff(loan, { id: id() }))).toBe('nothing_owed');
  await draw(loan, { id: id(), amount: 900_00n });
  await bank.move(loan, -900_00n);
  const repaymentId = id();
  await chargeFee(loan, { id: id(), amount: 6_00n });
  await repay(loan, { id: repaymentId, amount: 1_00n, paysIn: true });
  await bank.goTo(7);
  const order = { id: id(), note: { text: 'insolvent' } };
  const receipt = { day: FIRST + 7, amount: 900_00n + 6_30n + 5_00n };
  expect(await writeOff(loan, order)).toEqual({ ...receipt, isNew: true });
  expect(await writeOff(loan, order)).toEqual({ ...receipt, isNew: false });
  const one = () => ({ id: id(), amount: 1n });
  for (const asked of [
    () => draw(loan, one()),
    () => chargeFee(loan, one()),
    () => correct(loan, { ...one(), kind: 'draw', day: FIRST + 1 }),
    () => correct(loan, { ...one(), kind: 'repayment', day: FIRST + 1, paysIn: true }),
    () => reverseRepayment(loan, { id: id(), repaymentId }),
    () => writeOff(loan, one()),
    ...(isLine ? [() => setLimit(loan, { id: id(), limit: 1n })] : []),
  ])
    expect(await refusal(asked())).toBe('written_off');
  const recovery = { id: id(), amount: 100_00n, paysIn: true };
  for (const isNew of [true, false])
    expect(await bookRepayment(loan, recovery)).toMatchObject({ isNew, recovered: 100_00n });
  expect(await standingOf(loan)).toMatchObject({ owed: 0n, undrawn: 0n, claim: 811_30n });
  expect((await loanBook(institution)).writtenOff).toEqual({ loans: 1, claims: 811_30n });
  const next = await bank.open({ party: loan.party, number: 2 });
  expect(await refusal(draw(next, one()))).toBe('in_arrears');
  const today = { kind: 'draw', day: FIRST + 7 } as const;
  expect(await refusal(correct(next, { ...one(), ...today }))).toBe('in_arrears');
  await bank.goTo(12);
  const balanceOf = await bank.balances();
  const { losses, interestIncome, accrued } = OwnCode;
  expect([losses, LaterOwnCode.recoveries, interestIncome, accrued].map(balanceOf)).toEqual([
    receipt.amount,
    -100_00n,
    -6_30n,
    0n,
  ]);
  expect(await bank.wrong()).toEqual([]);
});

it.each(['an instalment loan', 'a credit line'])('reverses recoveries on %s', async (kind) => {
  const bank = await bankWith();
  const { institution } = bank;
  const line = {
    party: await client.partyIn(2),
    product: 1,
    margin: 0,
    dueDate: 6,
    limit: 900_00n,
  };
  const loan =
    kind === 'a credit line' ? (await openLoan(institution, line)).loan : await bank.open();
  await draw(loan, { id: id(), amount: 900_00n });
  await bank.move(loan, -800_00n);
  const loss = { id: id() };
  await writeOff(loan, loss);
  const fromAccount = { id: id(), amount: 100_00n };
  const tooMuch = { id: id(), amount: 850_00n, paysIn: true };
  const needless = { id: id(), amount: 7_00n, paysIn: true };
  for (const recovery of [fromAccount, tooMuch, needless]) await repay(loan, recovery);
  await bank.goTo(2);
  const reverse = (repaymentId: bigint) =>
    refusal(reverseRepayment(loan, { id: id(), repaymentId }));

  await bank.move(loan, -8_00n);
  expect(await reverse(tooMuch.id)).toBe('insufficient_funds');
  await bank.move(loan, 8_00n);
  const reversal = { id: id(), repaymentId: tooMuch.id, note: { text: 'returned unpaid' } };
  for (const isNew of [true, false])
    expect(await reverseRepayment(loan, reversal)).toEqual({ isNew, day: FIRST, amount: 850_00n });
  expect(await reverse(tooMuch.id)).toBe('already_reversed');
  expect(await standingOf(loan)).toMatchObject({ claim: 800_00n, current: 7_00n, owed: 0n });
  expect([await reverse(needless.id), await reverse(fromAccount.id)]).toEqual(['done', 'done']);
  expect(await standingOf(loan)).toMatchObject({ claim: 900_00n, current: 100_00n, undrawn: 0n });
  expect((await writeOff(loan, loss)).amount).toBe(900_00n);
  expect((await loanBook(institution)).writtenOff).toEqual({ loans: 1, claims: 900_00n });
  await bank.goTo(7);
  const { recoveries } = LaterOwnCode;
  const codes = [recoveries, OwnCode.losses, OwnCode.cash, OwnCode.interestIncome];
  expect(codes.map(await bank.balances())).toEqual([0n, 900_00n, -800_00n, 0n]);
  expect(await bank.wrong()).toEqual([]);
});

it('upgrades books from release 0.3.0 to loan rules version 2 only for an order that needs it', async () => {
  const bank = await bankWith();
  const { controlRecords } = bank.institution;
  const enter = controlRecords.enter.bind(controlRecords);
  const earlier = vi
    .spyOn(controlRecords, 'enter')
    .mockImplementation(async (day, name, ...rest) =>
      name === 'version 2' ? 'exists' : enter(day, name, ...rest),
    );
  const loan = await bank.lend({ method: 'equal-principal' }).finally(() => earlier.mockRestore());
  expect(bank.institution.version).toBe(1);
  const { principal, interest } = (await readSchedule(loan)).instalments[0]!;
  await repay(loan, { id: id(), amount: principal + interest, paysIn: true });
  expect(bank.institution.version).toBe(2);
});

it('pays nothing in with a backdated draw', async () => {
  const loan = await (await newBank()).lend(1_00n);
  const order = { id: id(), amount: 1_00n, kind: 'draw', day: FIRST, paysIn: true } as const;
  expect(await refusal(correct(loan, order))).toBe('bad_input');
});

it.each([{ method: 'equal-principal' }, { interestOnly: 1 }] as const)(
  'collects nothing after the printed instalment was paid early, with %o',
  async (fields) => {
    const bank = await bankWith();
    const loan = await bank.lend(fields);
    await bank.goTo(2);
    const { principal, interest } = (await readSchedule(loan)).instalments[0]!;
    await repay(loan, { id: id(), amount: principal + interest, paysIn: true });
    await bank.move(loan, 1_000_00n);
    await bank.goTo(7);
    expect(await standingOf(loan)).toMatchObject({ due: 0n, daysPastDue: 0, current: 1_000_00n });
    await bank.goTo(16);
    expect((await standingOf(loan)).owed).toBe(0n);
    expect(await bank.wrong()).toEqual([]);
  },
);

it('gives a new instalment for a new rate of the product, unless its own is fixed', async () => {
  const bank = await bankWith();
  const loans = [await bank.lend(), await bank.lend({ fixedRate: 360_000 })];
  await bank.goTo(2);
  const terms = [EVEN, { ...EVEN, from: formatDay(FIRST + 3), rate: '72%' }];
  await openInstitution(client, parseCharter({ ...bank.file, terms }));
  await bank.goTo(6);
  const due = await Promise.all(loans.map(async (loan) => (await standingOf(loan)).interest));
  expect(due).toEqual([6_30n, 4_50n]);
  expect((await readSchedule(loans[1]!, FIRST + 8)).payOff).toBe(907_20n);
  expect(await bank.wrong()).toEqual([]);
});

it('refuses what does not fit an instalment loan, and opens one only once', async () => {
  const bank = await bankWith([EVEN, { ...EVEN, product: 2, dayCount: 'MONTH/12' }]);
  const party = await client.partyIn(1);
  const open = (fields: Partial<NewInstalmentLoan>) => refusal(bank.open({ party, ...fields }));
  for (const fields of [
    { count: 0 },
    { count: 601 },
    { balloon: 900_01n },
    { number: 0 },
    { start: FIRST - 1 },
    { product: 2 },
  ])
    expect(await open(fields)).toBe('bad_input');
  expect(await loansOf(bank.institution, party)).toEqual([]);
  const line = { party, product: 2, margin: 0, dueDate: 1, limit: 1n };
  expect(await refusal(openLoan(bank.institution, line))).toBe('bad_input');
  const loan = await bank.open({ party, balloon: 500_00n });
  await bank.goTo(1);
  expect(await open({ balloon: 500_00n })).toBe('done');
  for (const fields of [
    {},
    { balloon: 500_00n, count: 4 },
    { balloon: 500_00n, principal: 800_00n },
  ])
    expect(await open(fields)).toBe('loan_differs');
  const drawOf = (amount: bigint) => refusal(draw(loan, { id: id(), amount }));
  expect([await drawOf(900_01n), await drawOf(499_00n)]).toEqual(['over_limit', 'bad_input']);
  expect([await drawOf(800_00n), await drawOf(1n)]).toEqual(['done', 'second_draw']);
  expect(await standingOf(loan)).toMatchObject({ principal: 800_00n, undrawn: 0n });
});

it("stops at what another program books on the loan's debts, until that is reversed", async () => {
  const bank = await bankWith();
  const loan = await bank.lend();
  await bank.move(loan, 1_000_00n);
  await bank.goTo(9);
  const foreign = (amount: bigint) =>
    client.transfer(
      loan.transfer(99, loan.account('principal'), loan.institution.own('cash'), amount),
    );
  await foreign(1_00n);
  expect(await refusal(repay(loan, { id: id(), amount: 1n }))).toBe('loan_differs');
  await bank.close(9);
  expect((await bank.work())[0]!.refusals.first).toContain('another program');
  await foreign(-1_00n);
  expect((await loanBook(bank.institution)).bands[0]).toMatchObject({ loans: 1, due: 303_01n });
  await bank.close(10);
  await bank.work();
  expect(await standingOf(loan)).toMatchObject({ due: 0n, current: 393_98n });
  expect(await bank.wrong()).toEqual([]);
});

it('does not take a repayment from before the payout out of the payout', async () => {
  const loan = await (await bankWith()).open();
  await chargeFee(loan, { id: id(), amount: 5_00n });
  await repay(loan, { id: id(), amount: 100_00n, paysIn: true });
  await draw(loan, { id: id(), amount: 900_00n });
  expect(await standingOf(loan)).toMatchObject({ fees: 0n, principal: 900_00n, current: 995_00n });
});

it('collects and writes off debts that have grown beyond the largest order', async () => {
  const bank = await bankWith();
  const fields = { principal: 10n ** 30n, fixedRate: 10_000_000, count: 1, every: 180 };
  const [paid, lost] = [await bank.lend(fields), await bank.lend(fields)];
  await bank.move(paid, 10n ** 31n);
  await bank.close(179);
  await bank.work();
  expect((await writeOff(lost, { id: id() })).amount).toBe(6n * 10n ** 30n);
  await bank.close(180);
  await bank.work();
  expect((await standingOf(paid)).owed).toBe(0n);
  expect(await bank.wrong()).toEqual([]);
});

it('sees the first loan with a number that another program has opened', async () => {
  const bank = await bankWith();
  const load = () => Institution.load(client, bank.institution.ledger);
  const [lister, drawer, party] = [await load(), await load(), await client.partyIn(1)];
  const { loan: line } = await openLoan(drawer, {
    party,
    product: 1,
    margin: 0,
    dueDate: 1,
    limit: 1n,
  });
  await bank.lend({ party });
  await bank.close(6);
  await bank.work();
  expect(await loansOf(lister, party)).toHaveLength(2);
  expect(await refusal(bookDraw(line, { id: id(), amount: 1n }))).toBe('in_arrears');
});

it('takes a fee and a repayment between midnight and the close, but no pay-off', async () => {
  // In this zone it is half past midnight, and yesterday is open.
  const minutes = Math.floor(Date.now() / 60_000);
  const offset = ((30 - (minutes % 1_440) + 2_160) % 1_440) - 720;
  const clock = new Date(Math.abs(offset) * 60_000).toISOString().slice(11, 16);
  const open = Math.floor((minutes + offset) / 1_440) - 1;
  const firstDay = formatDay(open);
  const timeZone = `${offset < 0 ? '-' : '+'}${clock}`;
  const { institution } = await newBank([{ ...EVEN, from: firstDay }], { timeZone, firstDay });
  const asked = {
    ...SHORT,
    party: await client.partyIn(1),
    number: 1,
    product: 1,
    principal: 900_00n,
  };
  const { loan } = await openInstalmentLoan(institution, asked);
  await draw(loan, { id: id(), amount: 900_00n });
  const fee = { id: id(), amount: 1_00n };
  for (const isNew of [true, false])
    expect(await bookFee(loan, fee)).toEqual({ isNew, day: open + 1 });
  await repay(loan, { id: id(), amount: 101_00n });
  expect(await refusal(repay(loan, { id: id(), amount: 800_00n, paysIn: true }))).toBe('day_stale');
});

it('writes off a fee that has reached a credit line with its write-off', async () => {
  const bank = await newBank();
  const loan = await bank.lend(100_00n);
  await writeOff(loan, { id: id() });
  await client.transfer(feeOf(loan, { id: id(), amount: 5_00n }));
  await writeOff(loan, { id: id() });
  expect(await standingOf(loan)).toMatchObject({ owed: 0n, claim: 105_00n });
});

it("quotes a credit line's pay-off amount for a later day", async () => {
  const bank = await newBank([{ ...TERMS, rounding: 'nearest' }]);
  const loan = await bank.lend(1_234_56n);
  const payOff = await payOffOfLine(loan, FIRST + 9);
  await bank.close(8);
  await bank.work();
  expect([payOff, await payOffOfLine(loan, FIRST + 9)]).toEqual([1_245_67n, 1_245_67n]);
  expect(await refusal(payOffOfLine(loan, FIRST + 8))).toBe('bad_input');
});

it('is refused by a release that does not know the version of its books', async () => {
  const { institution } = await bankWith();
  const entry = { code: TransferCode.version, page: 0, userData32: 5, userData128: 0n };
  await institution.controlRecords.enter(0, 'version 5', [entry]);
  expect(await refusal(institution.present())).toBe('release_too_old');
  expect(await refusal(Institution.load(client, institution.ledger))).toBe('release_too_old');
});

it('keeps the books equal to the schedule and the income to the interest, whatever is ordered', async () => {
  const DAYS = 22;
  const bank = await bankWith([
    EVEN,
    { ...TERMS, product: 2, early: 'last', repayment: ['principal', 'interest', 'fees'] },
    { ...EVEN, from: formatDay(FIRST + 8), rate: '90%' },
  ]);
  const deeds = fc.record({
    day: fc.nat(DAYS - 1),
    kind: fc.constantFrom('salary', 'repay', 'repay', 'backdate', 'reverse', 'fee'),
    amount: fc.bigInt(1n, 500_00n),
    back: fc.nat(9),
  });
  const fields = fc.record({
    product: fc.constantFrom(1, 2),
    method: fc.constantFrom('equal-instalments' as const, 'equal-principal' as const),
    interestOnly: fc.nat(2),
    balloon: fc.constantFrom(0n, 300_00n),
  });
  const lives = await fc.sample(fc.tuple(fields, fc.array(deeds, { minLength: 3, maxLength: 8 })), {
    numRuns: 12,
  });
  const loans = await Promise.all(lives.map(([asked]) => bank.lend(asked)));
  for (let today = 0; today < DAYS; today += 1) {
    await bank.goTo(today);
    for (const [i, loan] of loans.entries()) {
      for (const { kind, amount, back } of lives[i]![1].filter(({ day }) => day === today)) {
        const order = { id: id(), amount, paysIn: true };
        const day = FIRST + Math.max(0, today - back);
        const repaymentId = (await readSchedule(loan)).payments.at(-1 - (back % 2))?.id ?? id();
        const outcome = await refusal(
          {
            salary: () => bank.move(loan, amount),
            repay: () => repay(loan, order),
            backdate: () => correct(loan, { ...order, kind: 'repayment', day }),
            reverse: () => reverseRepayment(loan, { id: id(), repaymentId }),
            fee: () => chargeFee(loan, { id: id(), amount: 1n + amount / 100n }),
          }[kind](),
        );
        // A reversal also takes back what the repayment left over, which a fee may have used since.
        const refusals = kind === 'reverse' ? ['repayment_unknown', 'insufficient_funds'] : [];
        expect(['done', ...refusals]).toContain(outcome);
        const { schedule, fees, interest, principal } = await standingOf(loan);
        expect(schedule!.owed).toMatchObject({ fees, interest, principal });
      }
    }
  }
  let earned = 0n;
  for (const loan of loans) {
    const { payOff } = await readSchedule(loan);
    await repay(loan, { id: id(), amount: payOff + 1n, paysIn: true });
    expect(await standingOf(loan)).toMatchObject({
      principal: 0n,
      interest: 0n,
      fees: 0n,
      owed: 0n,
    });
    // A prepayment of principal may have paid interest later, so count all that exceeds the draw.
    const { payments, drawn } = await readSchedule(loan);
    for (const { interest, principal } of payments) earned += interest + principal;
    earned -= drawn!.amount;
  }
  await bank.goTo(DAYS + 1);
  const balanceOf = await bank.balances();
  const left = balanceOf(OwnCode.accrued);
  expect(balanceOf(OwnCode.interestIncome) + left).toBe(-earned);
  // Each loan and each product's total may leave less than one minor unit.
  expect(Math.abs(Number(left))).toBeLessThan(loans.length + 2);
  expect(balanceOf(LaterBorrowerCode.overdue)).toBe(0n);
  expect(await bank.wrong()).toEqual([]);
});
