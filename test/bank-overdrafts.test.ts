import { describe, expect, it, vi } from 'vitest';
import {
  balanceSheet,
  checkDay,
  closeAccount,
  closeDeposit,
  depositStandingOf,
  draw,
  Institution,
  journal,
  OverdraftCode,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  parseCharter,
  readStatement,
  setOverdraft,
  standingOf,
  TransferCode,
  WorkPace,
  workDays,
} from '../bank/index.ts';
import { block, blockAmount, id, liftOf, limitAccountId, TransferFlag } from '../client/index.ts';
import { sweepAndClose } from '../docs/recipes/close-account.ts';
import { changeLimit } from '../docs/recipes/overdraft.ts';
import { seize } from '../docs/recipes/seizure.ts';
import { message, startOverdraftBanks } from './bank-overdrafts-setup.ts';
import { FIRST, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const { root, clientOf, callsOf, client, cards, clerk, bankOf } = await startOverdraftBanks();

describe('a limit', () => {
  it('can be spent to the last cent, is changed once by each order, and ends with 0', async () => {
    const one = await (await bankOf()).customer(100_00n, 0n);
    const order = { id: id() };
    expect(await one.set(2_000_00n, order)).toMatchObject({ isNew: true, balance: 100_00n });
    expect(await one.set(2_000_00n)).toMatchObject({ isNew: false, limit: 2_000_00n, product: 1 });
    expect([await one.spend(2_100_01n), await one.spend(600_00n)]).toEqual([
      'exceeds_credits',
      'created',
    ]);
    expect(await one.spend(50_00n, { flags: TransferFlag.pending, timeout: 0 })).toBe('created');
    expect(await one.set(550_00n)).toMatchObject({ limit: 550_00n, balance: -500_00n });
    expect(await one.set(2_000_00n, order)).toMatchObject({ isNew: false, limit: 550_00n });
    expect(await refusal(one.set(3_000_00n, order))).toBe('id_used');
    await one.payIn(550_00n);
    expect(await one.set(0n)).toMatchObject({ isNew: true, limit: 0n, balance: 50_00n });
    expect(await one.spend(1n)).toBe('exceeds_credits');
  });

  it('is that of one of the orders that come at once', async () => {
    const one = await (await bankOf()).customer(0n, 0n);
    const limits = [100n, 1_000n, 10_000n, 100n];
    await Promise.all(limits.map((limit) => one.set(limit)));
    expect(limits).toContain((await one.standing()).limit);
  });

  it('needs an unambiguous product, and a refusal leaves nothing behind', async () => {
    const bank = await bankOf([TERMS, { ...TERMS, product: 2 }, SAVINGS]);
    const one = await bank.customer(0n, 0n);
    expect(await message(one.set(1n))).toMatch(/^product: missing; .* 1, 2 whose/);
    expect(await message(one.set(1n, { product: 7 }))).toMatch(/^product: 7 is for deposits/);
    expect(await message(one.set(-1n))).toMatch(/^limit:/);
    expect(await message(setOverdraft(bank.institution, { party: 5n, limit: 1n }))).toMatch(
      /^customer: .* no current account/,
    );
    expect(await one.set(0n)).toMatchObject({ isNew: false });
    expect(bank.institution.version).toBe(2);
    expect(await client.lookupAccounts([limitAccountId(one.accountId)])).toEqual([]);
    await one.set(1n, { product: 2 });
    expect(bank.institution.version).toBe(4);
    expect(await one.set(2n)).toMatchObject({ product: 2 });
    expect(await refusal(one.set(3n, { product: 1 }))).toBe('account_differs');
  });

  it('booked by the recipe bears no interest until an order takes it over', async () => {
    const bank = await bankOf();
    const one = await bank.customer(0n, 0n);
    await bank.byRecipe(one.accountId, 2_000_00n);
    await one.spend(1_000_00n);
    await bank.close(27);
    expect(await one.set(2_000_00n)).toMatchObject({ isNew: true, interest: 0n });
    await bank.work();
    await bank.liveThrough(30);
    expect(await one.standing()).toMatchObject({ limit: 2_000_00n, balance: -1_003_00n });
  });

  it('is lowered under a blocked amount, also below what was spent meanwhile', async () => {
    const bank = await bankOf();
    const { accountId, spend, set } = await bank.customer(1_000_00n, 2_000_00n);
    await client.transfer(
      blockAmount({ id: id(), accountId, ledger: bank.ledger, amount: 1_000_00n, reason: 'M' }),
    );
    expect(await spend(2_000_01n)).toBe('exceeds_credits');
    await spend(600_00n);
    expect(await set(0n)).toMatchObject({ limit: 0n, balance: 400_00n });
    expect(await spend(1n)).toBe('exceeds_credits');
  });

  it('is given by a lender alone in a reserved ledger, and logged', async () => {
    const bank = await bankOf();
    const { ledger, institution } = bank;
    await root.reserveLedger({ ledger });
    const [one, other] = [await bank.customer(0n, 0n), await bank.customer(0n, 0n)];
    const request = { ledger, customer: one.party, limit: 500_00n };
    expect(await refusal(cards.bank.setOverdraft(request))).toBe('permission_denied');
    expect(await clerk.bank.setOverdraft(request)).toMatchObject({ status: 'created' });
    expect(await clerk.bank.setOverdraft(request)).toMatchObject({ status: 'exists' });
    expect((await callsOf('clerk')).at(-1)).toMatchObject({ call: 'Bank/SetOverdraft' });
    const shown = await clerk.bank.getCustomer({ ledger, customer: one.party });
    expect(shown).toMatchObject({ balance: '0', overdraftLimit: '50000', available: '50000' });
    const account = { account: one.accountId, limit: limitAccountId(one.accountId), ledger };
    const lender = { id: limitAccountId(other.accountId), ledger, code: 201 };
    const asked = [
      changeLimit(cards, account, id(), 1n),
      changeLimit(cards, account, id(), -1n),
      cards.createAccounts([lender]),
      bank.pay(one.accountId, institution.own('cash'), 1n, { flags: TransferFlag.overdrawing }),
    ];
    for (const code of await Promise.all(asked.map(refusal)))
      expect(code).toBe('permission_denied');
    await other.set(1n);
    expect((await callsOf('runner')).at(-1)!.detail).toMatch(/^set the overdraft limit by/);
  });
});

describe('interest', () => {
  // https://rechneronline.de/geld/dispo.php: 500 EUR for 20 days at 11.5 % cost 3.19 EUR, with 360 days a year.
  it('is that of a published example', async () => {
    const bank = await bankOf([{ ...TERMS, rate: '11.5%', rounding: 'nearest' }], 9);
    const one = await bank.customer(100_00n, 2_000_00n);
    await one.spend(600_00n);
    await bank.liveThrough(28);
    await one.payIn(600_00n);
    await bank.liveThrough(30);
    const asked = { accountId: one.accountId, from: FIRST, limit: 10 };
    const { lines, ...statement } = await readStatement(bank.institution, asked);
    expect(statement).toMatchObject({ closing: 96_81n, overdraftLimit: 2_000_00n });
    expect(lines.map(({ amount }) => amount)).toEqual([100_00n, -600_00n, 600_00n, -3_19n]);
    expect(lines.at(-1)).toMatchObject({
      description: 'Overdraft interest',
      bookingDay: '2024-02-01',
    });
    await bank.liveThrough(31);
  });

  it('follows the end of each day and each rate, and is posted once by runners that are late', async () => {
    const bank = await bankOf();
    const later = { ...TERMS, from: '2024-01-31', rate: '72%' };
    const negative = { ...TERMS, from: '2024-02-01', rate: '-36%' };
    await openInstitution(client, parseCharter({ ...bank.file, terms: [later, negative] }));
    const [one, idle] = [await bank.customer(0n, 5_000_00n), await bank.customer(0n, 5_000_00n, 2)];
    for (const [i, change] of [1_000_00n, 2_000_00n, -3_500_00n, 1_500_00n, 0n].entries()) {
      await one.spend(1_000_00n);
      await one.payIn(1_000_00n);
      await (change < 0n ? one.payIn(-change) : one.spend(change));
      await bank.close(27 + i);
    }
    expect(await one.standing()).toMatchObject({ balance: -1_000_00n, interest: 6_00n });
    const other = await Institution.load(client, bank.institution.ledger);
    const resumed = Array.fromAsync(workDays(other, undefined, undefined, { resumes: true }));
    const [days] = await Promise.all([bank.work(), resumed]);
    const totals = new Map([1_00n, 3_00n, 0n, 2_00n, 0n].map((sum, i) => [FIRST + 27 + i, sum]));
    for (const { day, totals: own } of days) expect(own[0]!.amount).toBe(totals.get(day));
    await bank.liveThrough(32);
    for (const day of totals.keys()) expect((await checkDay(other, day)).wrong).toEqual([]);
    expect(await one.standing()).toMatchObject({ balance: -1_006_00n, interest: 0n });
    expect(await idle.standing()).toMatchObject({ balance: 0n, interest: 0n });
    expect(await bank.balance(bank.institution.own('interestIncome'))).toBe(6_00n);
  });

  it('is posted at the limit and under blocks', async () => {
    const bank = await bankOf();
    const { ledger } = bank;
    const all = await Promise.all([1, 2, 1].map((unit) => bank.customer(0n, 1_000_00n, unit)));
    for (const one of all) await one.spend(1_000_00n);
    const garnished = { id: id(), accountId: all[1]!.accountId, ledger, reason: 'Court' };
    const frozen = block({ ...garnished, id: id(), accountId: all[2]!.accountId, sides: 'debits' });
    await client.createTransfers([blockAmount({ ...garnished, amount: 9_000_00n }), frozen]);
    await bank.liveThrough(29);
    await bank.close(30);
    const [worked] = await bank.work();
    expect(worked).toMatchObject({ charges: 3, refusals: { count: 1 } });
    expect(worked!.refusals.first).toMatch(/overdraft: .* when the account's block is lifted/);
    expect(worked!.refusals.named).toEqual([worked!.refusals.first]);
    const balances = () => Promise.all(all.map(async (one) => (await one.standing()).balance));
    expect(await balances()).toEqual([-1_004_00n, -1_004_00n, -1_000_00n]);
    await client.transfer(liftOf(frozen, { id: id() }));
    await bank.liveThrough(31);
    expect(await balances()).toEqual([-1_004_00n, -1_004_00n, -1_004_00n]);
  });

  it('is all posted when the account is closed, also before the work of its days', async () => {
    const bank = await bankOf();
    const { institution } = bank;
    const one = await bank.customer(0n, 2_000_00n);
    await one.spend(1_000_00n);
    await bank.liveThrough(28);
    for (const day of [29, 30, 31]) await bank.close(day);
    await one.payIn(1_100_00n);
    const closed = await closeAccount(institution, { party: one.party });
    expect(closed).toMatchObject({ interest: 5_00n, paidOut: 95_00n });
    await bank.close(32);
    expect(await bank.wrong()).toEqual([]);
    await bank.work();
    await bank.liveThrough(33);
    expect(await one.standing()).toMatchObject({ limit: 0n, balance: 0n, interest: 0n });
  });

  it('is checked against the accounts', async () => {
    const bank = await bankOf();
    const { institution, ledger } = bank;
    await (await bank.customer(0n, 2_000_00n)).spend(1_000_00n);
    await bank.liveThrough(28);
    const code = OverdraftCode.overdraftInterest;
    const [due] = await Array.fromAsync(client.queryAccounts({ ledger, code }));
    const [note] = await Array.fromAsync(client.statement(due!.id));
    const forged = { id: note!.id + (86_400_000n << 80n), code: TransferCode.overdraftUse };
    const used = { ...forged, userData32: FIRST + 28, userData128: 700_00n };
    await bank.pay(due!.id, institution.own('accrued'), 0n, used);
    expect(await bank.wrong()).toEqual([expect.stringMatching(/used 1000\.00 .* on 700\.00/)]);
    await bank.close(29);
    expect(await bank.wrong()).toEqual([
      'accrued interest is 2.00, but the loans have accrued 1.70',
    ]);
  });
});

describe("a limit is not the customer's money", () => {
  it('in a deposit', async () => {
    const { institution, customer, balance } = await bankOf();
    const { party, accountId, standing } = await customer(100_00n, 2_000_00n);
    const open = (number: number, amount: bigint) =>
      openDeposit(institution, { party, number, product: 7, amount });
    expect(await message(open(1, 100_01n))).toMatch(/^amount: .* 100\.00 .* without its overdraft/);
    const both = await Promise.all([open(1, 70_00n), open(2, 70_00n)].map(refusal));
    expect(both.sort()).toEqual(['done', 'insufficient_funds']);
    expect(await standing()).toMatchObject({ balance: 30_00n, limit: 2_000_00n });
    expect(await balance(accountId)).toBe(2_030_00n);
  });

  it("on savings, where the recipe's earns nothing and goes back", async () => {
    const bank = await bankOf();
    const { party, standing } = await bank.customer(1_000_00n, 0n);
    const asked = { party, number: 1, product: 7, amount: 1_000_00n };
    const { deposit } = await openDeposit(bank.institution, asked);
    await bank.liveThrough(27);
    await bank.byRecipe(deposit.account('principal'), 9_000_00n);
    await bank.liveThrough(31);
    expect(await depositStandingOf(deposit)).toMatchObject({ balance: 1_004_00n, accrued: 1_00n });
    const { liabilities } = await balanceSheet(bank.institution);
    expect(liabilities.lines).toContainEqual(
      expect.objectContaining({ code: 2020, amount: 1_004_00n }),
    );
    expect(await closeDeposit(deposit)).toMatchObject({ paidOut: 1_005_00n });
    await bank.liveThrough(32);
    expect(await standing()).toMatchObject({ balance: 1_005_00n });
    expect(await bank.balance(bank.institution.coded('expense', 5010))).toBe(-5_00n);
  });

  it('for the recipes that close and seize, with the payee in another unit', async () => {
    const bank = await bankOf();
    const { ledger } = bank;
    const payee = await bank.customer(0n, 0n, 2);
    const withLimit = async (spent: bigint) => {
      const one = await bank.customer(100_00n, 0n);
      await bank.byRecipe(one.accountId, 2_000_00n);
      await one.spend(spent);
      return one;
    };
    const close = ({ accountId: account }: typeof payee, ids = [id(), id()] as const) =>
      sweepAndClose(client, { account, successor: payee.accountId, ledger, ids });
    const [leaving, ids] = [await withLimit(0n), [id(), id()] as const];
    expect([await close(leaving, ids), await close(leaving, ids)]).toEqual([true, true]);
    expect(await close(await withLimit(100_01n))).toBe(false);
    expect(await message(close(await bank.customer(5n, 5n)))).toMatch(/account close/);
    const takenOver = await withLimit(0n);
    await takenOver.set(2_000_00n);
    expect(await message(close(takenOver))).toMatch(/account close/);
    for (const [spent, left] of [
      [93_00n, 0n],
      [600_00n, -500_00n],
    ] as const) {
      const { accountId, standing } = await withLimit(spent);
      const order = { id: id(), accountId, ledger, sides: 'debits', reason: 'Court' } as const;
      await client.transfer(block(order));
      const seizure = { order, creditor: payee.accountId, amount: 9_000_00n };
      const asked = { ...seizure, ids: [id(), id(), id()] as const };
      expect([await seize(client, asked), await seize(client, asked)]).toEqual([true, true]);
      expect(await standing()).toMatchObject({ balance: left, limit: 2_000_00n });
    }
    expect(await bank.balance(payee.accountId)).toBe(107_00n);
  });

  it('in the reports, where overdrawn accounts are assets', async () => {
    const bank = await bankOf();
    const { institution } = bank;
    const [, user, old, short] = [
      await bank.customer(100_00n, 2_000_00n),
      await bank.customer(0n, 2_000_00n, 2),
      await bank.customer(0n, 0n),
      await bank.customer(20_00n, 0n, 2),
    ];
    await bank.byRecipe(old.accountId, 700_00n);
    await user.spend(1_000_00n);
    await old.spend(300_00n);
    await bank.overdraw(short.accountId, 24_90n);
    await bank.liveThrough(27);
    await user.payIn(1_050_00n);
    await bank.liveThrough(28);
    const { assets, liabilities, memo } = await balanceSheet(institution, FIRST + 27);
    expect(
      [assets, liabilities, memo].map(({ lines }) => lines.map((one) => [one.code, one.amount])),
    ).toEqual([
      [
        [1010, -1_204_90n],
        [1141, 1_304_90n],
        [1190, 1_00n],
      ],
      [[2010, 100_00n]],
      [
        [9020, 3_400_00n],
        [9050, -3_400_00n],
      ],
    ]);
    const { lines } = await journal(institution);
    const closings = (code: number) =>
      lines.flatMap((one) => (one.code === code ? one.closing : []));
    expect([2010, 1141, 9050, 201].map(closings)).toEqual([
      [-100_00n, -150_00n],
      [1_304_90n, 304_90n],
      [-3_400_00n, -4_400_00n],
      [],
    ]);
  });
});

it("the journal of an institution without limits reads no customer's account", async () => {
  const bank = await bankOf();
  await bank.customer(100_00n, 0n);
  await bank.overdraw((await bank.customer(0n, 0n)).accountId, 4_90n);
  await bank.liveThrough(28);
  const pages = vi.spyOn(client, 'accountPage');
  const { lines } = await journal(bank.institution);
  const codes = pages.mock.calls.map(([query]) => query?.code);
  pages.mockRestore();
  expect(codes).toEqual([]);
  expect(lines.at(-1)).toMatchObject({ code: 2010, closing: -95_10n });
  expect((await balanceSheet(bank.institution)).assets.lines).toContainEqual(
    expect.objectContaining({ code: 1141, amount: 4_90n }),
  );
});

it("an institution keeps its own use of the overdrafts' codes", async () => {
  const bank = await bankOf([TERMS]);
  const { institution, ledger } = bank;
  const chart = [
    { code: 9050, name: 'Other income', class: 'income' },
    { code: 1141, name: 'Tax', class: 'liability' },
  ];
  const terms = [{ ...SAVINGS, from: '2024-01-28', codes: { ...SAVINGS.codes, tax: 1141 } }];
  await openInstitution(client, parseCharter({ ...bank.file, terms, chart }));
  const income = { id: id(), ledger, code: 9050 };
  await client.createAccounts([income]);
  await bank.pay(institution.own('cash'), income.id, 7_00n);
  const one = await bank.customer(0n, 0n);
  await bank.overdraw(one.accountId, 4_90n);
  await bank.liveThrough(27);
  const { equity, liabilities } = await balanceSheet(institution);
  expect([equity.total, liabilities.lines]).toMatchObject([7_00n, [{ code: 2010 }]]);
  expect(await message(one.set(1n))).toMatch(/^institution: .* 9050 as memo/);
});

describe("the day's work", () => {
  it('collects an instalment that was paid into an overdrawn account, before the interest', async () => {
    const bank = await bankOf([{ ...TERMS, lateFee: '15.00' }]);
    const { party, spend, payIn, standing } = await bank.customer(0n, 1_000_00n);
    const asked = { party, number: 1, product: 1, principal: 1_000_00n, count: 1, every: 4 };
    const { loan } = await openInstalmentLoan(bank.institution, { ...asked, step: 'days' });
    await draw(loan, { id: id(), amount: 1_000_00n });
    await spend(2_000_00n);
    await bank.liveThrough(29);
    await bank.close(30);
    await payIn(1_004_00n);
    await bank.work();
    await bank.liveThrough(32);
    expect(await standingOf(loan)).toMatchObject({ owed: 0n, current: -1_004_00n });
    expect(await standing()).toMatchObject({ balance: -1_004_00n });
  });

  it('makes no call and reads no row for accounts without an overdraft', async () => {
    const reads = ['accountPage', 'lookupAccounts', 'statementPages', 'accountTransfers'] as const;
    const effortOf = async (others: number, limit: bigint) => {
      const bank = await bankOf([TERMS], 30);
      await (await bank.customer(0n, limit)).spend(limit);
      for (let i = 0; i < others; i += 1)
        await bank.overdraw((await bank.customer(5n, 0n, 1 + (i % 2))).accountId, BigInt(i));
      await bank.close(30);
      const spies = [...reads, 'transfer' as const].map((name) => vi.spyOn(client, name));
      await bank.work();
      const calls = spies.map(({ mock }) => mock.calls.length);
      const pages = await Promise.all(
        spies[0]!.mock.results.map(({ value }) => value as Promise<{ rows: [] }>),
      );
      vi.restoreAllMocks();
      return { calls, rows: pages.flatMap(({ rows }) => rows).length };
    };
    const [none, one] = [await effortOf(0, 0n), await effortOf(0, 1_000_00n)];
    // The second row is the account that stops earlier releases.
    expect([none.rows, one.rows]).toEqual([0, 2]);
    expect(await effortOf(20, 0n)).toEqual(none);
    expect(await effortOf(20, 1_000_00n)).toEqual(one);
  });

  it('goes on where a runner has died, and counts each overdraft once', async () => {
    const bank = await bankOf([TERMS], 30);
    const all = [await bank.customer(0n, 5_000_00n, 1), await bank.customer(0n, 5_000_00n, 2)];
    for (const one of all) await one.spend(1_000_00n);
    await bank.close(30);
    // At this pace a note of progress is due after each unit.
    const pace = new WorkPace({ readsPerSecondMax: 2, chargesPerSecondMax: 1_000 });
    const work = (tell?: (day: number, loans: number) => void) =>
      Array.fromAsync(workDays(bank.institution, tell, pace, { resumes: true }));
    const dying = work((_, loans) => {
      if (loans === 2) throw new Error('killed');
    });
    await expect(dying).rejects.toThrow('killed');
    expect(await work()).toMatchObject([{ loans: 2, charges: 0, totals: [{ amount: 2_00n }] }]);
    for (const one of all) expect(await one.standing()).toMatchObject({ balance: -1_001_00n });
    await bank.liveThrough(31);
  });

  it('serves the others if a program has closed the account for interest of one', async () => {
    const bank = await bankOf();
    const { institution, ledger } = bank;
    for (const unit of [1, 1]) await (await bank.customer(0n, 1_000_00n, unit)).spend(1_000_00n);
    const code = OverdraftCode.overdraftInterest;
    const [due] = await Array.fromAsync(client.queryAccounts({ ledger, code }));
    const flags = TransferFlag.pending | TransferFlag.closingDebit;
    await bank.pay(due!.id, institution.own('cash'), 0n, { flags });
    await bank.close(27);
    expect(await bank.work()).toMatchObject([
      { totals: [{ amount: 1_00n }], refusals: { count: 1 } },
    ]);
  });

  it('refuses a runner whose grant hides the accounts for interest', async () => {
    const bank = await bankOf();
    await (await bank.customer(0n, 1_000_00n)).spend(1_000_00n);
    await bank.close(27);
    const code = OverdraftCode.overdraftInterest;
    const codes = [
      { first: 1, last: code - 1 },
      { first: code + 1, last: 65_535 },
    ];
    const limited = await clientOf('limited', ['reader', 'writer'], { codes });
    const work = Array.fromAsync(
      workDays(await Institution.load(limited, bank.institution.ledger)),
    );
    expect(await message(work)).toMatch(/code 1140 can't be read/);
    expect(await bank.work()).toMatchObject([{ totals: [{ amount: 1_00n }] }]);
  });

  it('names an account that only looks like an overdraft, and serves the others', async () => {
    const bank = await bankOf();
    const one = await bank.customer(0n, 1_000_00n);
    const code = OverdraftCode.overdraftInterest;
    const [real] = await Array.fromAsync(client.queryAccounts({ ledger: bank.ledger, code }));
    const stray = { id: real!.id + (1n << 32n), ledger: bank.ledger, code, userData32: 1 };
    await client.createAccounts([{ ...stray, userData128: 2n ** 128n - 1n }]);
    await one.spend(1_000_00n);
    await bank.close(27);
    expect(await bank.work()).toMatchObject([
      { totals: [{ amount: 1_00n }], strays: { count: 1 } },
    ]);
  });
});
