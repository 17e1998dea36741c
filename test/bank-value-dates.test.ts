// A customer to whom a mistake happens, and whom the bank corrects, must end where a twin ends to whom it
// never happened. Nothing here works out interest.
import { describe, expect, it } from 'vitest';
import {
  chargeFee,
  closeDeposit,
  creditAsOf,
  dayExceptions,
  depositStandingOf,
  draw,
  journal,
  openDeposit,
  openInstalmentLoan,
  readStatement,
  refundFee,
  writeOffOverdraft,
} from '../bank/index.ts';
import { block, id } from '../client/index.ts';
import { Random } from '../ledger/testing/random.ts';
import { message, startOverdraftBanks } from './bank-overdrafts-setup.ts';
import { FIRST, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const { client, clerk, bankOf } = await startOverdraftBanks();
const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const PAIRS = Number(process.env.EVENKEEL_LIVES ?? 24);
const ROUNDINGS = ['carry', 'even', 'nearest'];
const OVERDRAFTS = ROUNDINGS.map((rounding, i) => ({
  ...TERMS,
  product: 1 + i,
  rate: '37.3%',
  rounding,
}));
const DEPOSITS = [
  { rounding: 'carry', tax: '25%', surcharges: ['5.5%'] },
  { compound: 'daily', tiers: [{ above: '1500.00', rate: '50%' }] },
  { payOut: true, tax: '30%', bands: true, tiers: [{ above: '900.00', rate: '9%' }] },
].map((rules, i) => ({ ...SAVINGS, product: 11 + i, rate: '21.7%', ...rules }));
/** The lives begin on 26 January, and end after the postings of 1 April. */
const [START, END] = [25, 92];

const noted = (day: number) => ({
  note: { valueDay: new Date((FIRST + day) * 86_400_000).toISOString().slice(0, 10) },
});

it('leaves a corrected customer exactly where a twin ends', { timeout: 1_800_000 }, async () => {
  const bank = await bankOf([...OVERDRAFTS, ...DEPOSITS], START);
  const { institution } = bank;
  const cash = institution.own('cash');
  const pairs = await Promise.all(
    Array.from({ length: PAIRS }, async (_, i) => {
      const random = new Random(SEED + i);
      const between = (least: number, most: number) => least + random.below(most - least + 1);
      const [product, savings] = [random.pick(OVERDRAFTS).product, random.pick(DEPOSITS).product];
      const open = async () => {
        const one = await bank.customer(1_000_00n, 0n, 1 + (i % 2));
        await one.set(1_000_000_00n, { product });
        const { deposit } = await openDeposit(institution, {
          party: one.party,
          number: 1,
          product: savings,
          amount: 1_000_00n,
        });
        return { ...one, deposit, accounts: [one.accountId, deposit.account('principal')] };
      };
      const payments = Array.from({ length: 6 }, () => ({
        day: between(START, END),
        amount: BigInt(between(-1_500_00, 700_00)),
      }));
      const credits = Array.from({ length: between(1, 3) }, () => {
        const day = between(START, END - 5);
        const bookedOn = between(day, END - 3);
        return {
          ...{
            id: id(),
            day,
            bookedOn,
            account: random.below(2),
            amount: BigInt(between(1, 2_000_00)),
          },
          correctedOn: random.oneIn(2) ? null : between(bookedOn, END - 2),
        };
      });
      return { seed: SEED + i, own: await open(), twin: await open(), payments, credits };
    }),
  );
  for (let today = START; today <= END; today += 1) {
    await Promise.all(
      pairs.map(async ({ own, twin, payments, credits }) => {
        for (const { amount } of payments.filter(({ day }) => day === today))
          for (const one of [own, twin])
            await (amount < 0n ? one.spend(-amount) : one.payIn(amount));
        for (const { id, day, bookedOn, correctedOn, account, amount } of credits) {
          const accountId = own.accounts[account]!;
          if (day === today) await bank.pay(cash, twin.accounts[account]!, amount);
          if (bookedOn === today && correctedOn === null)
            await creditAsOf(institution, { id, accountId, amount, valueDay: FIRST + day });
          else if (bookedOn === today)
            await bank.pay(cash, accountId, amount, { id, ...noted(day) });
          if (correctedOn === today) await creditAsOf(institution, { transferId: id });
        }
      }),
    );
    await bank.close(today);
    expect((await bank.work()).map(({ refusals }) => refusals.first)).toEqual(['']);
    if (today % 16 === 0) expect(await bank.wrong()).toEqual([]);
  }
  const endOf = async ({ standing, deposit }: (typeof pairs)[number]['own']) => {
    const [{ balance, interest }, savings] = [await standing(), await depositStandingOf(deposit)];
    return {
      balance,
      interest,
      savings: savings.balance,
      accrued: savings.accrued,
      postings: savings.postings,
    };
  };
  for (const { seed, own, twin } of pairs)
    expect([seed, await endOf(own)]).toEqual([seed, await endOf(twin)]);
  expect(await bank.wrong()).toEqual([]);
  expect((await dayExceptions(institution)).uncorrected).toEqual([]);
});

describe('a credit as of an earlier day', () => {
  it('is booked once, under a block of debits, and changes no closed day', async () => {
    const bank = await bankOf([TERMS]);
    const { institution, ledger } = bank;
    const { accountId, spend, standing } = await bank.customer(0n, 2_000_00n);
    await spend(1_000_00n);
    await bank.liveThrough(32);
    await client.transfer(block({ id: id(), accountId, ledger, sides: 'debits', reason: 'Fraud' }));
    const before = await journal(institution, { from: FIRST });
    const order = { ledger, id: id(), accountId, amount: 1_000_00n, valueDay: '2024-01-28' };
    const responses = await Promise.all([order, order].map((one) => clerk.bank.creditAsOf(one)));
    expect(responses.map(({ status, interest }) => `${status} ${interest}`).sort()).toEqual([
      'created 400',
      'exists 400',
    ]);
    for (const other of [{ amount: 1n }, { valueDay: '2024-01-29' }])
      expect(await clerk.bank.creditAsOf({ ...order, ...other })).toMatchObject({
        status: 'id_used',
      });
    expect(await creditAsOf(institution, { transferId: order.id })).toMatchObject({ isNew: false });
    expect(await standing()).toMatchObject({ balance: 0n, interest: 0n });
    expect(await journal(institution, { from: FIRST })).toEqual(before);
    const { lines } = await readStatement(institution, { accountId, from: FIRST, limit: 10 });
    expect(lines.slice(-2)).toMatchObject([
      { valueDay: '2024-01-28' },
      { description: 'Interest refunded', amount: 4_00n },
    ]);
    await bank.liveThrough(34);
    expect((await dayExceptions(institution)).uncorrected).toEqual([]);
  });

  it('shortens the arrears', async () => {
    const bank = await bankOf([TERMS], 10);
    const { accountId, standing } = await bank.customer(0n, 100_00n);
    await bank.overdraw(accountId, 500_00n);
    await bank.liveThrough(13);
    await bank.overdraw(accountId, 500_00n);
    await bank.liveThrough(15);
    await creditAsOf(bank.institution, {
      id: id(),
      accountId,
      amount: 450_00n,
      valueDay: FIRST + 10,
    });
    expect(await standing()).toMatchObject({ daysPastDue: 2, due: 450_00n });
  });

  it('is refused, with nothing booked, where it makes no sense', async () => {
    const bank = await bankOf();
    const { institution } = bank;
    const [one, other] = [
      await bank.customer(100_00n, 1_000_00n),
      await bank.customer(100_00n, 0n),
    ];
    const term = await openDeposit(institution, {
      party: one.party,
      number: 1,
      product: 7,
      amount: 1n,
      maturity: FIRST + 90,
    });
    const credit = (more: object) =>
      message(
        creditAsOf(institution, {
          id: id(),
          accountId: one.accountId,
          amount: 1n,
          valueDay: FIRST + 27,
          ...more,
        }),
      );
    expect(await credit({ valueDay: FIRST + 28 })).toMatch(
      /^value-day: must be from 2024-01-28 to/,
    );
    expect(await credit({ valueDay: FIRST + 26 })).toMatch(/^value-day: /);
    expect(await credit({ from: other.accountId })).toMatch(/^from: must be a spread account/);
    expect(await credit({ accountId: term.deposit.account('principal') })).toMatch(
      /^account: .* neither/,
    );
    await bank.liveThrough(27);
    const late = await openDeposit(institution, {
      party: one.party,
      number: 2,
      product: 7,
      amount: 1n,
    });
    expect(await credit({ accountId: late.deposit.account('principal') })).toMatch(
      /^value-day: must be from 2024-01-29/,
    );
    expect(await credit({ accountId: 5n })).toMatch(/^account: .* has no account/);
    expect(await refusal(creditAsOf(institution, { transferId: 5n }))).toBe('order_unknown');
    const plain = id();
    await bank.pay(institution.own('cash'), one.accountId, 1n, { id: plain });
    expect(await message(creditAsOf(institution, { transferId: plain }))).toMatch(
      /^value-day: missing/,
    );
    expect(await credit({ id: plain })).toMatch(/^id: .* used for something else/);
  });
});

it("lists a plain transfer's earlier value day until it is corrected, if interest depends on it", async () => {
  const bank = await bankOf();
  const { institution, ledger } = bank;
  const [user, idle, saver] = [
    await bank.customer(0n, 2_000_00n),
    await bank.customer(0n, 2_000_00n),
    await bank.customer(1n, 0n, 2),
  ];
  const { deposit } = await openDeposit(institution, {
    party: saver.party,
    number: 1,
    product: 7,
    amount: 1n,
  });
  await user.spend(1_000_00n);
  await bank.liveThrough(28);
  const ids = [id(), id(), id()];
  for (const [i, to] of [user.accountId, deposit.account('principal'), idle.accountId].entries()) {
    await bank.pay(institution.own('cash'), to, 500_00n, { id: ids[i], ...noted(27) });
    await bank.pay(institution.own('cash'), to, 1n, noted(29));
  }
  await bank.close(29);
  const { uncorrectedTransferIds } = await clerk.bank.workDays({ ledger });
  expect(uncorrectedTransferIds.toSorted()).toEqual(ids.slice(0, 2).map(String));
  await bank.liveThrough(31);
  expect(await clerk.bank.creditAsOf({ ledger, transferId: ids[1] })).toMatchObject({
    interest: '100',
    tax: '0',
  });
  expect((await dayExceptions(institution)).uncorrected).toEqual([
    { transferId: ids[0], bookedOn: FIRST + 29 },
  ]);
});

it('refunds the overdraft interest that a refunded fee has cost', async () => {
  const bank = await bankOf([TERMS], 25);
  const one = await bank.customer(0n, 2_000_00n);
  const asked = {
    party: one.party,
    number: 1,
    product: 1,
    principal: 100_00n,
    count: 1,
    every: 12,
  };
  const { loan } = await openInstalmentLoan(bank.institution, { ...asked, step: 'months' });
  await draw(loan, { id: id(), amount: 100_00n });
  await one.spend(100_00n);
  await chargeFee(loan, { id: id(), amount: 1_000_00n });
  await bank.liveThrough(32);
  const order = { id: id(), all: true, note: { text: 'Our mistake' } };
  for (const isNew of [true, false])
    expect(await refundFee(loan, order)).toMatchObject({
      isNew,
      amount: 1_000_00n,
      interest: 5_00n,
    });
  await bank.liveThrough(34);
  expect(await one.standing()).toMatchObject({ balance: 0n, interest: 0n });
});

it.each([
  ['by name, the older first', ['fee-1', 'fee-2'], [29_00n, 9_00n]],
  ['by amount, the newer first', [undefined, undefined], [9_00n, 29_00n]],
])('refunds two equal fees %s, each as of its own payment', async (_, names, interests) => {
  const bank = await bankOf([TERMS], 0);
  const one = await bank.customer(0n, 5_000_00n);
  const asked = {
    party: one.party,
    number: 1,
    product: 1,
    principal: 100_00n,
    count: 1,
    every: 12,
  };
  const { loan } = await openInstalmentLoan(bank.institution, { ...asked, step: 'months' });
  await draw(loan, { id: id(), amount: 100_00n });
  await one.spend(100_00n);
  // The fees are paid on days 1 and 21 of a month that ends with day 29, and cost 1.00 a day each.
  for (const day of [0, 20]) {
    await bank.liveThrough(day);
    await chargeFee(loan, { id: id(), amount: 1_000_00n });
  }
  await bank.liveThrough(32);
  const refunded = [];
  for (const fee of names)
    refunded.push(
      (await refundFee(loan, { id: id(), amount: 1_000_00n, fee, note: { text: 'Ours' } }))
        .interest,
    );
  expect(refunded).toEqual(interests);
});

it('leaves a written-off customer owing what a twin owes', async () => {
  const bank = await bankOf();
  const { institution } = bank;
  const [own, twin] = [await bank.customer(0n, 2_000_00n), await bank.customer(0n, 2_000_00n)];
  for (const one of [own, twin]) await one.spend(2_000_00n);
  await twin.payIn(1_000_00n);
  await bank.liveThrough(34);
  for (const { party } of [own, twin]) await writeOffOverdraft(institution, { party, id: id() });
  await bank.liveThrough(35);
  const credit = { id: id(), accountId: own.accountId, amount: 1_000_00n, valueDay: FIRST + 27 };
  await creditAsOf(institution, credit);
  await bank.liveThrough(61);
  const debts = [await own.standing(), await twin.standing()].map(
    ({ claim, balance, interest }) => claim + interest - balance,
  );
  expect(debts[0]).toBe(debts[1]);
  expect(debts[0]).toBeGreaterThan(1_008_00n);
});

it('takes a credit to closed savings off the list, by its booking day', async () => {
  const bank = await bankOf();
  const { institution } = bank;
  const { party } = await bank.customer(1n, 0n);
  const { deposit } = await openDeposit(institution, { party, number: 1, product: 7, amount: 1n });
  await bank.liveThrough(28);
  const [transferId, cash] = [id(), institution.own('cash')];
  await bank.pay(cash, deposit.account('principal'), 500_00n, { id: transferId, ...noted(27) });
  await bank.liveThrough(29);
  await closeDeposit(deposit, {});
  expect(await message(creditAsOf(institution, { transferId }))).toMatch(
    /has been closed.* value day 2024-01-30$/,
  );
  expect((await dayExceptions(institution)).uncorrected).toHaveLength(1);
  await creditAsOf(institution, { transferId, valueDay: FIRST + 29 });
  expect((await dayExceptions(institution)).uncorrected).toEqual([]);
  await bank.liveThrough(30);
});
