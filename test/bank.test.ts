import { describe, expect, it, vi } from 'vitest';
import { daysFrom, partsOf } from '../bank/basics/dates.ts';
import { derivedId } from '../bank/basics/derived-id.ts';
import { totalsOf } from '../bank/days/totals.ts';
import {
  chargeFee,
  closeDay,
  correct,
  draw,
  Institution,
  openInstitution,
  openLoan,
  parseCharter,
  parseDay,
  repay,
  standingOf,
  TransferCode,
  WorkPace,
  workDays,
} from '../bank/index.ts';
import { businessDays } from '../bank/statements/periods.ts';
import { id } from '../client/index.ts';
import { chargesOf, FIRST, refusal, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();

describe('an institution', () => {
  it('is opened once, takes later terms, and refuses to change what holds', async () => {
    const { file, close } = await newBank();
    const open = (changes: object) =>
      openInstitution(client, parseCharter({ ...file, ...changes }));
    expect(await open({})).toMatchObject({ isNew: false, addedTerms: 0 });
    await close(1);
    const withTerms = (...more: object[]) => ({
      terms: [TERMS, ...more.map((one) => ({ ...TERMS, ...one }))],
    });
    expect(await refusal(open({ timeZone: 'UTC' }))).toBe('institution_differs');
    expect(await refusal(open({ terms: [{ ...TERMS, rate: '1%' }] }))).toBe('terms_differ');
    expect(await refusal(open(withTerms({ from: '2024-01-09' }, { from: '2024-01-02' })))).toBe(
      'day_closed',
    );
    expect(await open(withTerms({ from: '2024-01-03' }, { from: '2024-01-09' }))).toMatchObject({
      addedTerms: 2,
    });
  });

  it('replaces terms that are yet to begin, and names those that a file leaves out', async () => {
    const { institution, file, close, lend } = await newBank();
    const open = (...rates: string[]) => {
      const terms = [TERMS, ...rates.map((rate) => ({ ...TERMS, from: '2024-01-02', rate }))];
      return openInstitution(client, parseCharter({ ...file, terms }));
    };
    const loan = await lend(1_000_00n);
    await open('720%');
    expect((await open()).unlistedTerms).toMatchObject([{ from: FIRST + 1, rate: 7_200_000 }]);
    for (const addedTerms of [1, 0])
      expect(await open('72%')).toMatchObject({ addedTerms, unlistedTerms: [] });
    await close(1);
    expect(await refusal(open('720%'))).toBe('terms_differ');
    expect([await institution.today(), (await standingOf(loan)).uncharged]).toEqual([
      FIRST + 2,
      3_00n,
    ]);
  });

  it('closes each day once, in order, and none of the future', async () => {
    const { institution, close } = await newBank();
    expect(await refusal(close(1, false))).toBe('day_not_next');
    expect(
      await refusal(
        closeDay([institution], { day: FIRST, withMissed: false, nowMs: Date.UTC(2024, 0, 1, 2) }),
      ),
    ).toBe('day_in_future');
    const both = (await Promise.all([close(0), close(0)])).flat();
    expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
    expect(both[0]!.closed).toEqual(both[1]!.closed);
    const [late] = await close(3);
    expect(late!.closed).toMatchObject({
      cutDay: FIRST + 1,
      cuts: (await institution.controlRecords.closed(FIRST + 1)).cuts,
    });
    expect(await refusal(close(1))).toBe('day_not_next');
  });

  it('shares a cut with those that close with it, and leaves others alone', async () => {
    const [a, b, c] = [await newBank(), await newBank(), await newBank()];
    const closed = await closeDay([a.institution, b.institution], {
      day: FIRST,
      withMissed: false,
      nowMs: Date.now(),
    });
    expect(closed[0]!.closed.cuts).toEqual(closed[1]!.closed.cuts);
    expect(await c.institution.today()).toBe(FIRST);
  });
});

describe('a loan', () => {
  it('is charged on its due day and before a repayment, once, also by late runners at once', async () => {
    const { institution, close, work, lend, wrong } = await newBank();
    const loans = [await lend(1_000_00n, 1), await lend(333_33n, 2)];
    await close(1);
    await chargeFee(loans[0]!, { id: id(), amount: 5_00n });
    const order = { id: id(), amount: 507_00n };
    for (const _ of [1, 2])
      expect(await repay(loans[0]!, order)).toEqual({
        fees: 5_00n,
        interest: 2_00n,
        principal: 500_00n,
      });
    await close(7);
    expect(await wrong()).toEqual([]);
    await Promise.all([work(), work(await Institution.load(client, institution.ledger))]);
    const totals = await Promise.all(
      daysFrom(FIRST, FIRST + 7).map((day) => totalsOf(institution, day)),
    );
    expect(totals.flat().map(({ amount }) => amount)).toEqual([
      133n,
      133n,
      83n,
      84n,
      83n,
      83n,
      84n,
      83n,
    ]);
    expect(await Promise.all(loans.map(chargesOf))).toEqual([[2_00n, 1_50n], [1_66n]]);
    expect(await standingOf(loans[0]!)).toMatchObject({
      principal: 500_00n,
      undrawn: 4_500_00n,
      interest: 1_50n,
      uncharged: 1_50n,
    });
    await close(8);
    expect(await wrong()).toEqual([]);
  });

  it('costs nothing for what is drawn and repaid on one day, and leaves the rest on the current account', async () => {
    const { close, work, lend } = await newBank();
    const loan = await lend(1_000_00n);
    expect(await refusal(draw(loan, { id: id(), amount: 4_000_01n }))).toBe('over_limit');
    expect(await refusal(repay(loan, { id: id(), amount: 0n }))).toBe('bad_input');
    await repay(loan, { id: id(), amount: 1_200_00n, paysIn: true });
    await close(5);
    await work();
    expect([await chargesOf(loan), (await loan.balances()).current]).toEqual([[0n], 1_200_00n]);
  });

  it("follows its margin, and the rounding and payment order of its terms, though the day's work is late", async () => {
    const repayment = ['principal', 'fees', 'interest'];
    const terms = { ...TERMS, rate: '30%', rounding: 'nearest', repayment };
    const { institution, close, work, wrong } = await newBank([terms]);
    const asked = { party: 7n, product: 1, margin: 60_000, dueDate: 3, limit: 100_00n };
    const { loan } = await openLoan(institution, asked);
    await draw(loan, { id: id(), amount: 13_00n });
    await close(3);
    expect(await repay(loan, { id: id(), amount: 13_01n, paysIn: true })).toEqual({
      fees: 0n,
      interest: 1n,
      principal: 13_00n,
    });
    // Each half has cost 2.6 minor units.
    expect(await chargesOf(loan)).toEqual([3n, 3n]);
    await work();
    await close(4);
    expect(await wrong()).toEqual([]);
  });

  it('is not repaid with money that is not there', async () => {
    const { close, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(0);
    expect(await refusal(repay(loan, { id: id(), amount: 1_000_01n }))).toBe('insufficient_funds');
    expect(await loan.balances()).toMatchObject({ principal: 1_000_00n, current: 1_000_00n });
    expect(await chargesOf(loan)).toEqual([]);
  });

  it.each([0n, 2n ** 128n - 1n])('takes no order with the id %i', async (orderId) => {
    const loan = await (await newBank()).lend(1_00n);
    for (const send of [draw, repay, chargeFee])
      expect(await refusal(send(loan, { id: orderId, amount: 1n }))).toBe('bad_input');
  });

  it('takes no backdated draw that would have been above the limit on some day', async () => {
    const { close, lend } = await newBank();
    const loan = await lend(4_000_00n);
    await close(1);
    await repay(loan, { id: id(), amount: 4_000_00n });
    await close(2);
    const drawn = (order: { id: bigint; amount: bigint }) =>
      refusal(correct(loan, { ...order, kind: 'draw', day: FIRST + 1 }));
    expect(await drawn({ id: id(), amount: 1_000_01n })).toBe('over_limit');
    expect(await chargesOf(loan)).toEqual([8_00n]);
    const fitting = { id: id(), amount: 1_000_00n };
    expect([await drawn(fitting), await drawn(fitting)]).toEqual(['done', 'done']);
  });

  it('is charged under the next id if one has failed', async () => {
    const { institution, close, work, lend } = await newBank();
    const loan = await lend(1_000_00n);
    const burnt = derivedId(FIRST, `the charge of account ${loan.account('principal')}`, 0);
    const overdraft = loan.transfer(1, loan.account('current'), institution.own('cash'), 9_999_00n);
    expect((await client.transfer({ ...overdraft, id: burnt })).status).toBe('exceeds_credits');
    await close(4);
    await work();
    expect(await chargesOf(loan)).toEqual([5_00n]);
  });

  it.each(['repayment', 'draw'] as const)(
    'ends as its twin after a %s that is dated back over a charge and a repayment',
    async (kind) => {
      const { close, work, lend, wrong } = await newBank();
      const [inTime, late] = [await lend(1_000_00n), await lend(1_000_00n, 2)];
      const amount = 900_00n;
      await close(1);
      await (kind === 'draw' ? draw : repay)(inTime, { id: id(), amount });
      await close(6);
      for (const loan of [inTime, late]) await repay(loan, { id: id(), amount: 50_00n });
      await close(7);
      await work();
      for (const day of [-1, 9])
        expect(await refusal(correct(late, { id: id(), kind, amount, day: FIRST + day }))).toBe(
          'bad_input',
        );
      const correction = { id: id(), kind, amount, day: FIRST + 2 };
      for (const _ of [1, 2]) await correct(late, correction);
      expect((await late.balances()).principal).toBe((await inTime.balances()).principal);
      await close(8);
      await work();
      for (const loan of [inTime, late])
        await repay(loan, { id: id(), amount: 2_000_00n, paysIn: true });
      expect(await late.balances()).toEqual(await inTime.balances());
      await close(9);
      expect(await wrong()).toEqual([]);
    },
  );
});

// The numbers are those of example 17.3 of the LOAN procedure in the SAS/ETS User's Guide.
it('a published loan costs 183,650.70 in 184 payments', async () => {
  const terms = { ...TERMS, rate: '8.25%', dayCount: '30E/360', rounding: 'nearest' };
  // All its days must be past.
  const firstDay = '2004-01-01';
  const { close, lend } = await newBank([{ ...terms, from: firstDay }], { firstDay });
  const loan = await lend(240_000_00n, 1, 1, 240_000_00n);
  const first = parseDay('day', firstDay) - FIRST;
  const dueDays = daysFrom(first + 1, first + 31 * 190).filter(
    (day) => partsOf(FIRST + day).date === 1,
  );
  const paid = { payments: 0, interest: 0n, principal: 0n };
  while (paid.principal < 240_000_00n) {
    await close(dueDays[paid.payments]! - 1);
    const { interest, principal } = await repay(loan, {
      id: id(),
      amount: 2_303_04n,
      paysIn: true,
    });
    paid.payments += 1;
    paid.interest += interest;
    paid.principal += principal;
  }
  expect(paid).toEqual({ payments: 184, interest: 183_650_70n, principal: 240_000_00n });
});

it('customers draw, repay and pay each other while days close, and each entry belongs to one day', async () => {
  const { institution, close, work, lend, wrong } = await newBank();
  const loans = await Promise.all([1, 2, 1, 2].map((unit) => lend(1_000_00n, unit, 3)));
  let isClosing = true;
  const customers = loans.map(async (loan, i) => {
    const other = loans[i ^ 1]!.account('current');
    do {
      await draw(loan, { id: id(), amount: 7_77n });
      const payment = loan.transfer(77, loan.account('current'), other, 1n);
      expect((await client.transfer(payment)).status).toBe('created');
      await repay(loan, { id: id(), amount: 7_00n, paysIn: true });
    } while (isClosing);
  });
  const closer = async () => {
    for (const day of daysFrom(0, 3)) {
      await close(day);
      await work();
      expect(await wrong()).toEqual([]);
    }
  };
  await Promise.all([...customers, closer().finally(() => (isClosing = false))]);
  await close(4);
  const accounts = loans.map((loan) => loan.account('current'));
  for (const account of [...accounts, institution.own('cash')]) {
    const whole = await Array.fromAsync(client.statement(account));
    const [found] = await client.lookupAccounts([account]);
    const days = await Promise.all(
      daysFrom(FIRST, FIRST + 4).map(async (day) =>
        Array.fromAsync((await businessDays(institution, found!, FIRST + 5, day, day)).rows({})),
      ),
    );
    const idsOf = (rows: typeof whole) => rows.map((row) => String(row.id)).sort();
    expect(idsOf(days.flat())).toEqual(idsOf(whole));
  }
});

describe('rate-limited work', () => {
  it('counts each loan that it reads, and each that it charges, against the limit', async () => {
    const { institution, close, lend } = await newBank();
    await Promise.all([lend(1_000_00n, 1, 2), lend(1_000_00n, 2, 2), lend(1_000_00n, 2, 9)]);
    await close(0);
    const pace = new WorkPace();
    const spies = [pace.reads, pace.charges].map((turns) => vi.spyOn(turns, 'wait'));
    const worked = await Array.fromAsync(workDays(institution, () => {}, pace));
    expect(worked).toMatchObject([{ loans: 3, charges: 2 }]);
    const taken = spies.map(({ mock }) => mock.calls.reduce((sum, [count]) => sum + count, 0));
    expect(taken).toEqual([3, 2]);
  });
});

describe('books that somebody has meddled with', () => {
  it('fail the check of the day', async () => {
    const { institution, close, lend, wrong } = await newBank();
    const loan = await lend(1_000_00n);
    await client.transfer(
      loan.transfer(77, institution.own('accrued'), institution.own('cash'), 1n),
    );
    await close(0);
    expect(await wrong()).toEqual(['accrued interest is 0.01, but the loans have accrued 0.00']);
  });

  it('stop the work at a day that has another total', async () => {
    const { institution, close, work, lend } = await newBank();
    const loan = await lend(1_000_00n);
    await close(0);
    const other = loan.transfer(
      TransferCode.total,
      institution.own('accrued'),
      institution.own('interestIncome'),
      99n,
    );
    await client.transfer({
      ...other,
      id: derivedId(FIRST, `the total of product 1 of ledger ${institution.ledger.number}`, 0),
    });
    expect(await refusal(work())).toBe('totals_differ');
  });
});
