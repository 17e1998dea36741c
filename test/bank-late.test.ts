import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { LoanCollector } from '../bank/days/collecting.ts';
import * as checkout from '../bank/index.ts';
import {
  changeLoan,
  chargeFee,
  correct,
  Institution,
  Loan,
  type LoanSchedule,
  payOffOfLine,
  previewChange,
  readSchedule,
  refundFee,
  repay,
  reverseRepayment,
  standingOf,
  undoOrder,
  waive,
} from '../bank/index.ts';
import { type EvenkeelClient, id } from '../client/index.ts';
import { FIRST, refusal, startBanks, TERMS } from './bank-setup.ts';
import { RELEASE_0_4, unpackRelease, whyNoRelease } from './live/support/releases.ts';

const { client, addresses, newBank } = await startBanks();
const WHY = { text: 'Goodwill' };
/** An overdue instalment costs 0.50 a day, and 15.00 on its second day. */
const LATE = { penaltyRate: '18%', lateFee: '15.00', lateFeeDays: 1 };
/** The instalments are 1,012.00, 1,008.00 and 1,004.00, on the days 4, 8 and 12. */
const ASKED = {
  ...{ number: 1, product: 1, principal: 3_000_00n, count: 3 },
  ...({ every: 4, step: 'days', method: 'equal-principal' } as const),
};
let ledgers = 20_000;

/** The institution is opened by this library, and the borrower has spent the loan. */
async function lent(terms: object, asked: object = {}, library = checkout, by = client) {
  const ledger = ++ledgers;
  const file = {
    ...{ name: `bank-${ledger}`, ledger, scale: 2, timeZone: 'UTC', firstDay: TERMS.from },
    terms: [{ ...TERMS, rounding: 'even', ...terms }],
  };
  const { institution } = await library.openInstitution(by, library.parseCharter(file));
  const { loan } = await library.openInstalmentLoan(institution, { ...ASKED, party: 7n, ...asked });
  await library.draw(loan, { id: id(), amount: ASKED.principal });
  const send = (amount: bigint) =>
    by.transfer(loan.transfer(99, institution.own('cash'), loan.account('current'), amount));
  await send(-ASKED.principal);
  return { institution, loan, send, to: (day: number) => liveTo(institution, day, library) };
}

/** Closes and works each day before this one, with two runners. */
async function liveTo(institution: Institution, open: number, library = checkout): Promise<void> {
  for (let day = await institution.today(); day < FIRST + open; day += 1) {
    await library.closeDay([institution], { day, withMissed: false });
    const runs = [0, 1].map(() => Array.fromAsync(library.workDays(institution)));
    for (const { refusals } of (await Promise.all(runs)).flat()) expect(refusals.first).toBe('');
  }
  expect((await library.checkDay(institution, FIRST + open - 1)).wrong).toEqual([]);
}

/** Gives the borrower one more loan, which is spent too. */
async function another({ institution, send }: Awaited<ReturnType<typeof lent>>, asked: object) {
  const { loan } = await checkout.openInstalmentLoan(institution, {
    ...ASKED,
    party: 7n,
    ...asked,
  });
  await checkout.draw(loan, { id: id(), amount: ASKED.principal });
  await send(-ASKED.principal);
  return loan;
}

const paymentsOf = ({ payments }: LoanSchedule) =>
  payments.map(({ day, amount }) => `${day - FIRST}:${amount}`).join(' ');
const unpaidOf = ({ instalments }: LoanSchedule) =>
  instalments
    .map(({ due, principal, interest, paid }) => [due - FIRST, principal + interest - paid])
    .filter(([, amount]) => amount! > 0n);
const feesOf = async (loan: Loan) =>
  (await readSchedule(loan)).fees.map(
    ({ name, amount, paid, waived, refunded }) => `${name} ${amount} ${paid} ${waived} ${refunded}`,
  );

describe('money that comes during the due day', () => {
  it('costs what was printed, but what comes after that day is late', async () => {
    const { loan, send, to, institution } = await lent(LATE);
    await to(4);
    await send(1_012_00n);
    await to(8);
    await send(508_00n);
    await checkout.closeDay([institution], { day: FIRST + 8, withMissed: false });
    await send(600_00n);
    await Array.fromAsync(checkout.workDays(institution));
    const schedule = await readSchedule(loan);
    expect(paymentsOf(schedule)).toBe('4:101200 8:50800 9:50025');
    expect([schedule.lateCharges, (await standingOf(loan)).current]).toEqual([25n, 99_75n]);
  });

  it('is on time for work that was killed before its collections, and is resumed', async () => {
    const first = await lent(LATE, { firstDue: FIRST + 5 });
    const { send, to, institution } = first;
    const loan = await another(first, { number: 2 });
    await to(4);
    await send(1_012_00n);
    await checkout.closeDay([institution], { day: FIRST + 4, withMissed: false });
    const resumed = () =>
      Array.fromAsync(checkout.workDays(institution, undefined, undefined, { resumes: true }));
    // The work notes its progress once some time has passed.
    let now = performance.now();
    vi.spyOn(performance, 'now').mockImplementation(() => (now += 200));
    vi.spyOn(LoanCollector.prototype, 'finish').mockRejectedValue(new Error('killed'));
    await expect(resumed()).rejects.toThrow('killed');
    vi.restoreAllMocks();
    await resumed();
    expect(await readSchedule(loan)).toMatchObject({ lateCharges: 0n, due: 0n });
  });

  it.each([
    [1_012_00n, false, '4:101200', 0n],
    [1_012_00n, true, '4:101200', 0n],
    [512_00n, false, '4:51200 5:50000', 25n],
  ])('is on time if a repayment comes before the work: %d, %s', async (sent, paysIn, ...then) => {
    const { loan, send, to, institution } = await lent(LATE);
    await to(4);
    await send(sent);
    await checkout.closeDay([institution], { day: FIRST + 4, withMissed: false });
    await send(1_012_00n - sent);
    const repayment = { id: id(), amount: 1_012_00n, paysIn };
    const preview = await checkout.previewRepayment(loan, repayment);
    await repay(loan, repayment);
    await Array.fromAsync(checkout.workDays(institution));
    for (const one of [preview, await readSchedule(loan)])
      expect([paymentsOf(one), one.lateCharges]).toEqual(then);
    await reverseRepayment(loan, { id: id(), repaymentId: repayment.id });
    expect(await standingOf(loan)).toMatchObject({ current: 1_012_00n, due: 1_012_00n });
    await to(6);
  });

  it("is not taken by another loan's instalment of the next day, nor counted twice", async () => {
    const first = await lent({}, { firstDue: FIRST + 5 });
    const { loan, send, to, institution } = first;
    const others = [await another(first, { number: 2 }), await another(first, { number: 3 })];
    await to(4);
    await send(1_500_00n);
    await checkout.closeDay([institution], { day: FIRST + 4, withMissed: false });
    await send(1_100_00n);
    await Array.fromAsync(checkout.workDays(institution));
    const schedules = await Promise.all([loan, ...others].map((one) => readSchedule(one)));
    expect(schedules.map(paymentsOf)).toEqual(['5:101500', '4:101200', '4:48800 5:8500']);
  });
});

it('gives an instalment what a late charge has taken', async () => {
  const { loan, send, to, institution } = await lent({ lateFee: '15.00' });
  await to(5);
  await send(1_012_00n);
  await to(6);
  await send(1_010_00n);
  await to(8);
  expect(await readSchedule(loan)).toMatchObject({ due: 15_00n, owed: { fees: 0n } });
  await to(11);
  expect(await standingOf(loan)).toMatchObject({ due: 0n, daysPastDue: 0, fees: 15_00n });
  expect(await feesOf(loan)).toEqual(['late-2024-01-05 1500 0 0 0']);
  expect((await checkout.profitAndLoss(institution)).income.lines).toContainEqual(
    expect.objectContaining({ code: 4020, amount: 15_00n }),
  );
});

it("takes no late charge from the money for another loan's instalment", async () => {
  const first = await lent({ lateFee: '15.00' });
  const { loan, send, to } = first;
  const other = await another(first, { number: 2, firstDue: FIRST + 7 });
  await to(5);
  await send(1_012_00n + 1_021_00n);
  await to(8);
  expect(await readSchedule(other)).toMatchObject({ lateCharges: 0n, due: 0n });
  expect(await feesOf(loan)).toEqual(['late-2024-01-05 1500 0 0 0']);
  await send((await standingOf(loan)).due);
  await to(9);
  await send(15_00n);
  await to(10);
  expect(await feesOf(loan)).toEqual(['late-2024-01-05 1500 1500 0 0']);
});

it('quotes what ends an instalment loan on a later day', async () => {
  const { loan, to } = await lent(LATE);
  const { payOff, lateCharges } = await readSchedule(loan, FIRST + 11);
  expect(lateCharges).toBe(35_00n);
  await to(11);
  await repay(loan, { id: id(), amount: payOff, paysIn: true });
  expect(await standingOf(loan)).toMatchObject({ owed: 0n, current: 0n });
});

it("quotes the same on that day, before and after the day's work", async () => {
  const { institution, loan, to } = await lent({ lateFee: '15.00' });
  const { payOff, lateCharges } = await readSchedule(loan, FIRST + 5);
  expect(lateCharges).toBe(15_00n);
  await to(4);
  await checkout.closeDay([institution], { day: FIRST + 4, withMissed: false });
  expect(await readSchedule(loan)).toMatchObject({ payOff, lateCharges: 0n });
  await Array.fromAsync(checkout.workDays(institution));
  expect(await readSchedule(loan)).toMatchObject({ payOff, lateCharges });
});

it.each(['36%', '-36%'])('quotes what a credit line at %s owes on a later day', async (rate) => {
  const bank = await newBank([{ ...TERMS, rate, rounding: 'nearest' }]);
  const line = await bank.lend(1_234_56n, 1, 3);
  const days = [1, 2, 3, 4];
  const quotes = await Promise.all(days.map((day) => payOffOfLine(line, FIRST + day)));
  for (const [i, day] of days.entries()) {
    await bank.liveThrough(day - 1);
    expect((await standingOf(line)).owed).toBe(quotes[i]);
  }
});

describe('a waiver', () => {
  it('goes with its late fee, and comes back with it', async () => {
    const { loan, to } = await lent({ lateFee: '15.00' });
    await chargeFee(loan, { id: id(), amount: 15_00n });
    await to(5);
    await waive(loan, { id: id(), debt: 'fees', amount: 15_00n, note: WHY });
    const timely = { id: id(), amount: 1_027_00n, paysIn: true };
    await correct(loan, { ...timely, kind: 'repayment', day: FIRST + 4 });
    expect(await feesOf(loan)).toEqual(['fee-1 1500 1500 0 0']);
    await reverseRepayment(loan, { id: id(), repaymentId: timely.id });
    expect(await feesOf(loan)).toEqual(['fee-1 1500 0 0 0', 'late-2024-01-05 1500 0 1500 0']);
  });

  it('stays with the fee that it names, though an earlier payment turns up', async () => {
    const { loan, to } = await lent({});
    await chargeFee(loan, { id: id(), amount: 50_00n });
    await to(5);
    const waiver = { id: id(), debt: 'fees', all: true, fee: 'fee-1', note: WHY } as const;
    expect(await refusal(waive(loan, { ...waiver, fee: 'fee-2' }))).toBe('bad_input');
    expect(await refusal(waive(loan, { ...waiver, amount: 1n }))).toBe('bad_input');
    expect(await waive(loan, waiver)).toMatchObject({ amount: 50_00n });
    expect(await refusal(waive(loan, { ...waiver, fee: 'late-2024-01-05' }))).toBe('id_used');
    await correct(loan, {
      id: id(),
      kind: 'repayment',
      day: FIRST + 4,
      amount: 1_012_00n,
      paysIn: true,
    });
    expect(await standingOf(loan)).toMatchObject({ principal: 2_000_00n, fees: 0n, due: 0n });
  });

  it('on a credit line outlasts a backdated repayment that bounces', async () => {
    const bank = await newBank();
    const line = await bank.lend(1_000_00n);
    await chargeFee(line, { id: id(), amount: 50_00n });
    await bank.liveThrough(1);
    await waive(line, { id: id(), debt: 'fees', all: true, note: WHY });
    const { owed, current } = await standingOf(line);
    const early = { id: id(), amount: 100_00n, paysIn: true };
    await correct(line, { ...early, kind: 'repayment', day: FIRST + 1 });
    await reverseRepayment(line, { id: id(), repaymentId: early.id });
    expect(await standingOf(line)).toMatchObject({ owed, current, fees: 0n });
  });
});

describe('a refund', () => {
  it.each(['an instalment loan', 'a credit line'])('gives a fee of %s back once', async (kind) => {
    const bank = await newBank();
    const loan = kind === 'a credit line' ? await bank.lend(1_000_00n) : (await lent({})).loan;
    const { institution } = loan;
    await chargeFee(loan, { id: id(), amount: 50_00n });
    const refund = { id: id(), amount: 20_00n, note: WHY };
    expect(await refusal(refundFee(loan, refund))).toBe('more_than_paid');
    await repay(loan, { id: id(), amount: 30_00n, paysIn: true });
    expect(await refusal(refundFee(loan, { id: id(), note: WHY }))).toBe('bad_input');
    expect(await refusal(refundFee(loan, { ...refund, note: {} }))).toBe('bad_input');
    expect(institution.version).toBeLessThan(3);
    const { owed, current } = await standingOf(loan);
    const both = await Promise.all([refundFee(loan, refund), refundFee(loan, refund)]);
    expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(await refusal(refundFee(loan, { ...refund, id: id() }))).toBe('more_than_paid');
    expect(await refundFee(loan, { id: id(), all: true, note: WHY })).toMatchObject({
      amount: 10_00n,
    });
    expect(await standingOf(loan)).toMatchObject({ owed, current: current + 30_00n });
    expect(await bank.balance(institution.own('feeIncome'))).toBe(20_00n);
    await liveTo(institution, 1);

    const accountId = loan.account('current');
    const rows = () => Array.fromAsync(client.statement(accountId, { code: 47, notes: true }));
    expect((await rows()).map(({ note }) => note?.text)).toEqual([WHY.text, WHY.text]);
    await client.eraseNotes([refund.id]);
    expect((await rows()).map(({ note }) => note?.text || '')).toEqual(['', WHY.text]);
  });

  it('of a late fee can be undone, and goes with the fee', async () => {
    const { loan, to } = await lent({ lateFee: '15.00' });
    await to(5);
    await repay(loan, { id: id(), amount: 1_027_00n, paysIn: true });
    const before = await standingOf(loan);
    const refund = { id: id(), all: true, fee: 'late-2024-01-05', note: WHY };
    await refundFee(loan, refund);
    expect((await readSchedule(loan)).changes).toMatchObject([
      { id: refund.id, kind: 'refund', amount: 15_00n, reason: WHY.text },
    ]);
    await undoOrder(loan, { id: id(), orderId: refund.id });
    expect({ ...(await standingOf(loan)), schedule: null }).toEqual({ ...before, schedule: null });
    await refundFee(loan, { ...refund, id: id() });
    await correct(loan, {
      id: id(),
      kind: 'repayment',
      day: FIRST + 4,
      amount: 1_012_00n,
      paysIn: true,
    });
    expect([await feesOf(loan), (await standingOf(loan)).current]).toEqual([[], 0n]);
  });
});

describe('new terms after an early payment', () => {
  const LEVEL = { method: 'equal-instalments', count: 6 };

  it('leave paid instalments paid, as the preview says', async () => {
    const { loan, institution, send, to } = await lent({}, LEVEL);
    const [[, size]] = unpaidOf(await readSchedule(loan)) as [[number, bigint]];
    await repay(loan, { id: id(), amount: 2n * size, paysIn: true });
    const preview = await previewChange(loan, { holiday: 1 });
    expect([institution.version, unpaidOf(preview)[0]![0]]).toEqual([2, 16]);
    await changeLoan(loan, { id: id(), holiday: 1 });
    expect((await readSchedule(loan)).instalments).toEqual(preview.instalments);
    await send(3_000_00n);
    await to(16);
    expect(paymentsOf(await readSchedule(loan))).toBe(
      `0:${2n * size} 16:${unpaidOf(preview)[0]![1]}`,
    );
  });

  it.each([
    [{ balloon: 2_000_00n }, { holiday: 1 }],
    [{ balloon: 2_000_00n }, { count: 8 }],
    [{ sizedOver: 18 }, { count: 8 }],
  ])('keep what the balloon of %o has got, with %o', async (end, terms) => {
    const { loan } = await lent({ early: 'last', rate: '0%' }, { ...LEVEL, ...end });
    await repay(loan, { id: id(), amount: 1_500_00n, paysIn: true });
    const last = async () => unpaidOf(await readSchedule(loan)).at(-1)![1]!;
    const before = await last();
    await changeLoan(loan, { id: id(), ...terms });
    expect(await last()).toBeLessThanOrEqual(before);
  });
});

describe('books of release 0.4.0', async () => {
  const lacking = whyNoRelease(RELEASE_0_4);
  if (lacking !== null) return it.skip(lacking, () => {});
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-release-'));
  unpackRelease(RELEASE_0_4, join(folder, 'release'));
  const released = (await import(join(folder, 'release/bank/index.ts'))) as typeof checkout;
  const theirs = (await import(join(folder, 'release/client/index.ts'))) as {
    EvenkeelClient: typeof EvenkeelClient;
  };
  const oldClient = new theirs.EvenkeelClient({ addresses });
  afterAll(() => {
    oldClient.close();
    rmSync(folder, { recursive: true });
  });
  const upgraded = async ({ ledger }: Institution) =>
    Loan.load(await Institution.load(client, ledger), 7n, 1);
  const figuresOf = ({ owed, lateCharges, payments, due }: LoanSchedule) => ({
    ...{ owed, lateCharges, due },
    payments,
  });

  /** The first instalment came on its due day, and the penalty for that day has cost a late fee. */
  async function pyramid() {
    const old = await lent(LATE, {}, released, oldClient);
    await old.to(4);
    await old.send(1_012_00n);
    await old.to(8);
    await released.repay(old.loan, { id: id(), amount: 1_009_00n, paysIn: true });
    return old;
  }

  it('keep what was charged, get no further late fee from it, and stop that release', async () => {
    const old = await pyramid();
    const charged = figuresOf(await released.readSchedule(old.loan));
    expect([charged.lateCharges, charged.due]).toEqual([15_50n, 15_50n]);
    const loan = await upgraded(old.institution);
    expect(figuresOf(await readSchedule(loan))).toEqual(charged);
    await checkout.closeDay([loan.institution], { day: FIRST + 8, withMissed: false });
    expect(await refusal(Array.fromAsync(released.workDays(old.institution)))).toBe(
      'release_too_old',
    );
    expect(await refusal(released.repay(old.loan, { id: id(), amount: 1n, paysIn: true }))).toBe(
      'release_too_old',
    );
    await liveTo(loan.institution, 11);
    expect(figuresOf(await readSchedule(loan, FIRST + 8))).toEqual(charged);
    expect(await readSchedule(loan)).toMatchObject({
      lateCharges: 15_50n,
      due: 0n,
      owed: { fees: 15_50n },
    });
  });

  it('are recalculated by their own rules for the days before version 3', async () => {
    const [old, twin] = [await pyramid(), await pyramid()];
    const loan = await upgraded(old.institution);
    await liveTo(loan.institution, 10);
    const found = {
      id: id(),
      kind: 'repayment',
      day: FIRST + 7,
      amount: 5_00n,
      paysIn: true,
    } as const;
    await correct(loan, found);
    await released.correct(twin.loan, { ...found, id: id() });
    const [is, was] = [await readSchedule(loan, FIRST + 8), await released.readSchedule(twin.loan)];
    const splits = ({ payments }: LoanSchedule) => payments.map((one) => ({ ...one, id: 0n }));
    expect([is.owed, splits(is)]).toEqual([was.owed, splits(was)]);
    await reverseRepayment(loan, { id: id(), repaymentId: found.id });
    await liveTo(loan.institution, 11);
    expect(await readSchedule(loan)).toMatchObject({ lateCharges: 15_50n, due: 0n });
  });

  it('keep a payment holiday granted on the day of the upgrade to version 3 as it was', async () => {
    const old = await lent({}, { method: 'equal-instalments', count: 6 }, released, oldClient);
    await released.repay(old.loan, { id: id(), amount: 1_100_00n, paysIn: true });
    await released.changeLoan(old.loan, { id: id(), holiday: 1 });
    const { instalments } = await released.readSchedule(old.loan);
    const loan = await upgraded(old.institution);
    await chargeFee(loan, { id: id(), amount: 1_00n });
    await waive(loan, { id: id(), debt: 'fees', all: true, note: WHY });
    expect([loan.institution.version, (await readSchedule(loan)).instalments]).toEqual([
      3,
      instalments,
    ]);
  });

  it('stay usable by that release until a rule of version 3 matters', async () => {
    const old = await lent({}, {}, released, oldClient);
    const loan = await upgraded(old.institution);
    await old.send(1_012_00n);
    await liveTo(loan.institution, 5);
    await old.to(8);
    await old.send(1_008_00n);
    await liveTo(loan.institution, 9);
    expect(paymentsOf(await readSchedule(loan))).toBe('4:101200 8:100800');
    expect(await refusal(old.to(10))).toBe('release_too_old');
  });
});

it('takes an instalment that was paid early from the last ones, so that none is late', async () => {
  const { institution, loan, send, to } = await lent({ ...LATE, early: 'last' });
  await to(3);
  expect(institution.version).toBe(3);
  await repay(loan, { id: id(), amount: 1_012_00n, paysIn: true });
  expect(institution.version).toBe(4);
  await to(7);
  expect(await readSchedule(loan)).toMatchObject({ due: 0n, daysPastDue: 0, lateCharges: 0n });
  await to(8);
  await send(1_008_00n);
  await to(12);
  await send(1_004_00n);
  await to(15);
  const { payOff, lateCharges } = await readSchedule(loan);
  // The early day has saved about 1.00 of interest.
  expect([payOff, lateCharges, (await standingOf(loan)).current]).toEqual([0n, 0n, 1_01n]);
});

it.each(['on time', 'two days late'])(
  'keeps a prepayment if the instalment comes during its due day, and the work is %s',
  async (when) => {
    const { institution, loan, send, to } = await lent({ ...LATE, early: 'last' });
    await to(2);
    await repay(loan, { id: id(), amount: 500_00n, paysIn: true });
    await to(4);
    const { due, instalments } = await readSchedule(loan);
    await send(due);
    if (when !== 'on time')
      await checkout.closeDay([institution], { day: FIRST + 5, withMissed: true });
    await to(7);
    const after = await readSchedule(loan);
    expect(after.instalments.slice(1)).toEqual(instalments.slice(1));
    expect([after.due, (await standingOf(loan)).current]).toEqual([0n, 0n]);
  },
);

it.each([4, 5])(
  'leaves the money for a second loan, due on day %i, if an early payment covers the first',
  async (every) => {
    const bank = await lent({ ...LATE, early: 'last' });
    const second = await another(bank, { number: 2, every });
    await bank.to(3);
    await repay(bank.loan, { id: id(), amount: 1_012_00n, paysIn: true });
    await bank.send(1_000_00n + 3_00n * BigInt(every));
    await bank.to(7);
    for (const loan of [bank.loan, second])
      expect(await readSchedule(loan)).toMatchObject({ due: 0n, daysPastDue: 0, lateCharges: 0n });
  },
);

it('does not exhaust an overdraft limit for an instalment that was paid early', async () => {
  const { institution, loan, send, to } = await lent({ ...LATE, early: 'last' });
  await checkout.setOverdraft(institution, { party: 7n, limit: 1_000_00n });
  await send(-500_00n);
  await to(3);
  await repay(loan, { id: id(), amount: 1_012_00n, paysIn: true });
  await to(7);
  expect(await readSchedule(loan)).toMatchObject({ due: 0n, daysPastDue: 0, lateCharges: 0n });
  expect(await checkout.overdraftOf(institution, 7n)).toMatchObject({ balance: -500_00n });
});

it("collects a prepaid loan although a stray account has the id of the borrower's credit line", async () => {
  const { institution, loan, send, to } = await lent({ ...LATE, early: 'last' });
  const terms = { party: 8n, product: 1, margin: 0, dueDate: 7, limit: 1_000_00n };
  const { loan: line } = await checkout.openLoan(institution, terms);
  const [model] = await client.lookupAccounts([line.account('principal')]);
  const { ledger, code, flags, userData32, userData64, userData128 } = model!;
  const stray = { ledger, code, flags, userData32, userData64, userData128 };
  const ofBorrower = (own: bigint) => (7n << 64n) | BigInt.asUintN(64, own);
  // The model account is linked, so a second account must end the chain.
  const created = await client.createAccounts([
    { ...stray, id: ofBorrower(model!.id) },
    { id: ofBorrower(1n), ledger, code: 1 },
  ]);
  expect(created).toMatchObject([{ status: 'created' }, { status: 'created' }]);
  await to(3);
  await repay(loan, { id: id(), amount: 1_012_00n, paysIn: true });
  await send(6_00n);
  await to(6);
  expect(await readSchedule(loan)).toMatchObject({ due: 0n, lateCharges: 0n });
});

it("leaves the money for a credit line's interest if an early payment covers the instalment", async () => {
  const { institution, loan, send, to } = await lent({ ...LATE, early: 'last' });
  const terms = { party: 7n, product: 1, margin: 0, dueDate: 7, limit: 1_000_00n };
  const { loan: line } = await checkout.openLoan(institution, terms);
  await checkout.draw(line, { id: id(), amount: 1_000_00n });
  await send(-1_000_00n);
  await to(3);
  await repay(loan, { id: id(), amount: 1_012_00n, paysIn: true });
  await send(6_00n);
  await to(6);
  expect(await standingOf(line)).toMatchObject({ interest: 6_00n, current: 6_00n });
  expect(await readSchedule(loan)).toMatchObject({ due: 0n, lateCharges: 0n });
});
