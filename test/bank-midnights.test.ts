import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { daysFrom } from '../bank/basics/dates.ts';
import {
  bookDraw,
  bookRepayment,
  chargeFee,
  checkDay,
  closeDay,
  closeEndedDays,
  correct,
  dayOfOpening,
  dayOfOrder,
  draw,
  formatDay,
  Institution,
  openInstitution,
  openLoan,
  parseCharter,
  parseDay,
  repay,
  standingOf,
} from '../bank/index.ts';
import { endOfDate } from '../bank/institution/calendar.ts';
import { businessDays } from '../bank/statements/periods.ts';
import { chain, id, pending, post } from '../client/index.ts';
import { SubBatchKind } from '../ledger/layout.ts';
import { Machine } from '../ledger/machine/machine.ts';
import { refusal, startBanks, TERMS } from './bank-setup.ts';

// The server runs in this process, so it books by the clock that these tests put forward.
const realNow = Date.now;
let aheadMs = 0;
const clock = vi.spyOn(Date, 'now').mockImplementation(() => realNow() + aheadMs);
const { client, newBank } = await startBanks();
afterAll(() => clock.mockRestore());

const ZONE = 'Europe/Berlin';
const HOUR_MS = 3_600_000;
/** Berlin's clocks go forward on the last Sunday of March. Each test begins on the Friday before one. */
let year = new Date().getUTCFullYear();

async function bankBeforeSummerTime(backdatedDays = 0) {
  year += 1;
  const march31 = parseDay('day', `${year}-03-31`);
  const friday = march31 - ((march31 + 4) % 7) - 2;
  /** Sets the clock to `hour` on the day `days` after Friday. */
  const goTo = (days: number, hour: number) => {
    aheadMs = endOfDate(ZONE, friday + days - 1) + hour * HOUR_MS - realNow();
  };
  goTo(0, 10);
  const firstDay = formatDay(friday - backdatedDays);
  const bank = await newBank([{ ...TERMS, from: firstDay }], { firstDay, timeZone: ZONE });
  const closeEnded = async () => {
    const { closed, refusals } = await closeEndedDays([bank.institution], Date.now());
    for (const error of refusals.values()) throw error;
    return closed.map((one) => one.closed.day - friday);
  };
  const totals = async () => (await bank.work()).map(({ totals }) => totals[0]!.amount);
  return { ...bank, friday, goTo, closeEnded, totals };
}

/** Checks the day, and gives its closing balances of money between units and of principal. */
async function keptOn(institution: Institution, day: number): Promise<bigint[]> {
  const { balances } = await institution.controlRecords.closed(day);
  expect((await checkDay(institution, day)).wrong).toEqual([]);
  return [0, 1110].map((code) => balances.find((one) => one.code === code)!.balance);
}

it("cuts each missed date at its own midnight, and reports an order's day", async () => {
  const { institution, friday, goTo, lend, totals } = await bankBeforeSummerTime();
  const early = await lend(1_000_00n, 1, 20);
  goTo(2, 22.5);
  const sunday = { id: id(), amount: 1_000_00n };
  await draw(early, sunday);
  goTo(3, 0);
  const late = await lend(3_000_00n, 2, 20);
  const monday = { id: id(), amount: 5_00n };
  await chargeFee(late, monday);
  const told = () =>
    Promise.all([dayOfOrder(early, sunday.id), dayOfOpening(late), dayOfOrder(late, monday.id)]);
  expect(await told()).toEqual([friday + 2, friday + 3, friday + 3]);
  const [principal] = await client.lookupAccounts([early.account('principal')]);
  const days = await businessDays(
    institution,
    principal!,
    await institution.today(),
    friday,
    friday,
  );
  expect(await Array.fromAsync(days.rows({}))).toHaveLength(1);

  goTo(4, 9);
  await closeDay([institution], { day: friday + 3, withMissed: true, nowMs: Date.now() });
  expect(await told()).toEqual([friday + 2, friday + 3, friday + 3]);
  expect(await totals()).toEqual([1_00n, 1_00n, 2_00n, 5_00n]);
  expect((await standingOf(late)).uncharged).toBe(3_00n);
  for (const day of daysFrom(friday, friday + 3))
    expect((await checkDay(institution, day)).wrong).toEqual([]);
});

it('keeps the balances of midnight, with holds and transfers between units after it', async () => {
  const { institution, friday, goTo, lend, closeEnded } = await bankBeforeSummerTime();
  const [a, b] = [await lend(1_000_00n, 1), await lend(1_000_00n, 2)];
  const pay = (amount: bigint) =>
    a.transfer(77, a.account('current'), b.account('principal'), amount);
  const hold = pending(pay(50_00n));
  await client.createTransfers([hold, pay(1_00n)]);
  goTo(1, 0);
  await client.createTransfers([post(hold, { id: id(), amount: 20_00n }), pay(300_00n)]);
  await client.transfer(pending(pay(7_00n)));
  goTo(2, 0);
  await client.transfer(pay(4_00n));
  expect(await closeEnded()).toEqual([1]);
  expect([await keptOn(institution, friday), await keptOn(institution, friday + 1)]).toEqual([
    [0n, 1_999_00n],
    [0n, 1_679_00n],
  ]);
});

it('counts each side of a chain that midnight splits for the day on which its unit booked it', async () => {
  const { institution, friday, goTo, lend, closeEnded, totals } = await bankBeforeSummerTime();
  const [a, b] = [await lend(1_000_00n, 1), await lend(1_000_00n, 2)];
  // Midnight comes when the second unit has booked the chain, and the first has yet to hear of it.
  const apply: Machine['apply'] = Reflect.get(Machine.prototype, 'apply');
  const applying = vi.spyOn(Machine.prototype, 'apply');
  onTestFinished(() => applying.mockRestore());
  applying.mockImplementation(function (this: Machine, ...entry) {
    const results = apply.apply(this, entry);
    if (results.subBatches.some(({ kind }) => kind === SubBatchKind.decide)) goTo(1, 0);
    return results;
  });
  await client.createTransfers(
    chain([
      a.transfer(77, a.account('current'), b.account('principal'), 300_00n),
      a.transfer(77, b.account('current'), a.account('principal'), 100_00n),
    ]),
  );
  goTo(2, 0);
  expect(await closeEnded()).toEqual([1]);
  expect([await keptOn(institution, friday), await keptOn(institution, friday + 1)]).toEqual([
    [200_00n, 1_700_00n],
    [0n, 1_600_00n],
  ]);
  expect(await totals()).toEqual([1_70n, 1_60n]);
});

it('closes what has ended whenever it is asked, and otherwise seals nothing', async () => {
  const { institution, friday, goTo, closeEnded } = await bankBeforeSummerTime();
  const sealing = vi.spyOn(client, 'trialBalance');
  const closed = [];
  for (const days of [0, 1, 2, 3])
    for (const hour of [0, 0.1, 22.5]) {
      if (days > 0 || hour > 10) goTo(days, hour);
      closed.push(...(await closeEnded()));
    }
  expect([closed, sealing.mock.calls.length]).toEqual([[0, 1, 2], 3]);
  sealing.mockRestore();
  const ends = await Promise.all(
    [0, 1, 2].map((i) => institution.controlRecords.cutOf(friday + i, 1)),
  );
  expect([ends[1]! - ends[0]!, ends[2]! - ends[1]!].map((ns) => Number(ns) / 3.6e12)).toEqual([
    24, 23,
  ]);
  // A scheduler whose clock is ahead of the servers' closes no day early.
  expect((await closeEndedDays([institution], Date.now() + 2 * HOUR_MS)).closed).toEqual([]);
});

it('closes each missed date once, though several runners are at it', async () => {
  const { institution, friday, goTo, lend, totals } = await bankBeforeSummerTime();
  await lend(1_000_00n, 1, 20);
  goTo(6, 1);
  const runners = await Promise.all(
    [1, 2, 3].map(() => Institution.load(client, institution.ledger)),
  );
  await Promise.all(runners.map((runner) => closeEndedDays([runner], Date.now())));
  const entries = await Array.fromAsync(client.statement(institution.own('diary'), { code: 9004 }));
  expect(entries.map(({ userData32 }) => userData32)).toEqual(daysFrom(friday, friday + 5));
  expect(await totals()).toEqual(Array(6).fill(1_00n));
});

it('takes a repayment for an hour after midnight, and later only once its days are closed', async () => {
  const { friday, goTo, lend, closeEnded, wrong, work } = await bankBeforeSummerTime();
  const loan = await lend(2_000_00n, 1, 20);
  goTo(1, 0.5);
  const first = { id: id(), amount: 1_000_00n };
  const paid = await repay(loan, first);
  const backdated = { id: id(), amount: 1_00n, kind: 'draw', day: friday } as const;
  expect(await refusal(correct(loan, backdated))).toBe('day_stale');
  goTo(6, 12);
  const second = { id: id(), amount: 100_00n };
  expect(await refusal(repay(loan, second))).toBe('day_stale');
  expect(await repay(loan, first)).toEqual(paid);
  await closeEnded();
  expect(await repay(loan, second)).toEqual({ fees: 0n, interest: 7_00n, principal: 93_00n });
  await work();
  expect(await wrong()).toEqual([]);
});

it('ends a day that is closed early at that moment', async () => {
  const { institution, friday, goTo, lend, closeEnded, totals } = await bankBeforeSummerTime();
  await closeDay([institution], { day: friday, withMissed: false, nowMs: Date.now() });
  expect(await dayOfOpening(await lend(1_000_00n))).toBe(friday + 1);
  goTo(2, 0);
  await closeEnded();
  expect(await totals()).toEqual([0n, 1_00n]);
});

it('charges nothing for days before an opening whose first day is three days back', async () => {
  const { friday, lend, closeEnded, totals } = await bankBeforeSummerTime(3);
  expect(await dayOfOpening(await lend(1_000_00n))).toBe(friday);
  expect([await closeEnded(), await totals()]).toEqual([[-1], [0n, 0n, 0n]]);
});

it("does not take a rehearsal's loans to the present unasked, and holds up no other bank", async () => {
  const { institution, file, friday, lend, closeEnded, totals } = await bankBeforeSummerTime(300);
  const loan = await lend(1_000_00n);
  expect(await dayOfOpening(loan)).toBe(friday - 300);
  const firstDay = formatDay(friday - 30);
  const other = await newBank([{ ...TERMS, from: firstDay }], { firstDay, timeZone: ZONE });
  const { closed, refusals } = await closeEndedDays([institution, other.institution], Date.now());
  expect(closed).toMatchObject([{ closed: { day: friday - 1 } }]);
  expect(refusals.get(institution)).toMatchObject({ code: 'day_stale' });
  const from = formatDay(friday - 1);
  await openInstitution(
    client,
    parseCharter({ ...file, firstDay: from, terms: [{ ...TERMS, from }] }),
  );
  expect([await closeEnded(), await totals()]).toEqual([[-1], [0n]]);
});

it('keeps the balances of a rehearsal that is closed together with a real bank', async () => {
  const { institution, friday, goTo, lend, wrong } = await bankBeforeSummerTime(10);
  const firstDay = formatDay(friday);
  const real = await newBank([{ ...TERMS, from: firstDay }], { firstDay, timeZone: ZONE });
  await real.lend(1_00n);
  await closeDay([institution], { day: friday - 10, withMissed: false, nowMs: Date.now() });
  goTo(1, 1);
  await lend(7_00n);
  await closeEndedDays([real.institution, institution], Date.now());
  expect([await institution.today(), await wrong()]).toEqual([friday + 1, []]);
});

it("opens a loan of today's new product while earlier dates are not closed", async () => {
  const { institution, file, friday, goTo, closeEnded, work, wrong } = await bankBeforeSummerTime();
  const terms = [{ ...TERMS, product: 2, from: formatDay(friday + 2) }];
  await openInstitution(client, parseCharter({ ...file, terms }));
  const asked = { party: 7n, product: 2, margin: 0, dueDate: 20, limit: 1_000_00n };
  goTo(1, 9);
  expect(await refusal(openLoan(institution, asked))).toBe('product_unknown');
  goTo(2, 9);
  const { loan } = await openLoan(institution, asked);
  await draw(loan, { id: id(), amount: 1_000_00n });
  goTo(3, 9);
  await closeEnded();
  await work();
  goTo(4, 9);
  await closeEnded();
  expect([(await standingOf(loan)).uncharged, await wrong()]).toEqual([2_00n, []]);
});

it('dates a note by the clock, and recognizes its retry after midnight', async () => {
  const { friday, goTo, lend } = await bankBeforeSummerTime();
  const loan = await lend(1_000_00n);
  const [before, after] = [id(), id()].map((one) => ({ id: one, amount: 1n, note: { text: 'a' } }));
  await bookRepayment(loan, before!);
  goTo(1, 2);
  expect(await bookRepayment(loan, before!)).toMatchObject({ isNew: false, day: friday });
  expect(await bookDraw(loan, after!)).toEqual({ isNew: true, day: friday + 1 });
  const rows = await Array.fromAsync(client.statement(loan.account('current'), { notes: true }));
  expect(rows.flatMap(({ note }) => note?.valueDay ?? [])).toEqual(
    [friday, friday + 1].map(formatDay),
  );
});
