import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  balanceSheet,
  closeDay,
  closeDeposit,
  Deposit,
  depositStandingOf,
  draw,
  Institution,
  type NewDeposit,
  openAccount,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  parseCharter,
  profitAndLoss,
  resolveNames,
  standingOf,
} from '../bank/index.ts';
import {
  availableOf,
  block,
  blockAccount,
  blockAmount,
  id,
  liftOf,
  TransferFlag,
} from '../client/index.ts';
import { CODES, FIRST, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
const IBAN = 'DE89 3704 0044 0532 0130 00';
const TAXED = { tax: '25%', surcharges: ['5.5%'] };
const TERM = { maturity: FIRST + 5 };

/** A customer with 5,000.00 has put 1,000.00 into a deposit on the first day. */
async function saver(rules: object = {}, asked: Partial<NewDeposit> = {}) {
  const bank = await newBank([TERMS, { ...SAVINGS, ...rules }]);
  const { party, accountId: current } = await bank.customer(5_000_00n, 2);
  const request = { party, number: 1, product: SAVINGS.product, amount: 1_000_00n, ...asked };
  const { deposit } = await openDeposit(bank.institution, request);
  const [own, ledger] = [deposit.account('principal'), bank.institution.ledger.number];
  await client.createAccounts([blockAccount(ledger)]);
  return {
    ...{ ...bank, party, current, request, deposit, own },
    order: (accountId: bigint) => ({ id: id(), accountId, ledger, reason: 'Court order' }),
    standing: () => depositStandingOf(deposit),
    async liveThrough(day: number) {
      await bank.close(day);
      const worked = await bank.work();
      expect(worked.map(({ refusals }) => refusals.first).join('')).toBe('');
      expect(await bank.wrong()).toEqual([]);
    },
  };
}

const message = (asked: Promise<unknown>) => asked.then(() => 'done', String);

describe('a current account', () => {
  it('is opened once with its IBAN, and a loan pays into it', async () => {
    const { institution, balance } = await newBank();
    const party = await client.partyIn(2);
    const first = await openAccount(institution, { party });
    const opened = await Promise.all(
      [1, 2].map(() => openAccount(institution, { party, name: IBAN })),
    );
    expect(opened.map(({ accountId }) => accountId)).toEqual([first.accountId, first.accountId]);
    expect(await openAccount(institution, { party, name: IBAN })).toMatchObject({ isNew: false });
    const [found] = await resolveNames(client, [IBAN]);
    expect(found).toMatchObject([{ accountId: first.accountId }]);
    const asked = { party, number: 1, product: 1, principal: 900_00n, count: 3, every: 1 };
    const { loan } = await openInstalmentLoan(institution, { ...asked, step: 'months' });
    await draw(loan, { id: id(), amount: 900_00n });
    expect(await balance(first.accountId)).toBe(900_00n);

    const other = await client.partyIn(1);
    expect(await refusal(openAccount(institution, { party, name: 'OTHER1' }))).toBe(
      'account_differs',
    );
    expect(await refusal(openAccount(institution, { party: other, name: IBAN }))).toBe(
      'name_taken',
    );
    const request = { party: other, number: 1, product: 1 };
    expect(await refusal(openDeposit(institution, request))).toBe('account_unknown');
  });

  it("gives the bank's collections only what exceeds a blocked amount", async () => {
    const bank = await newBank();
    const { institution } = bank;
    const ledger = institution.ledger.number;
    const { party, accountId } = await bank.customer(144_42n);
    const asked = { party, number: 1, product: 1, principal: 900_00n, count: 1, every: 1 };
    const { loan } = await openInstalmentLoan(institution, { ...asked, step: 'days' });
    await draw(loan, { id: id(), amount: 900_00n });
    await bank.pay(accountId, institution.own('cash'), 900_00n);
    await client.createAccounts([blockAccount(ledger)]);
    await client.transfer(
      blockAmount({ id: id(), accountId, ledger, amount: 1_500_00n, reason: 'Order' }),
    );
    await bank.close(0);
    await bank.work();
    expect(await bank.balance(accountId)).toBe(144_42n);

    await bank.pay(institution.own('cash'), accountId, 1_800_00n);
    expect(availableOf((await client.lookupAccounts([accountId]))[0]!)).toBe(444_42n);
    expect(await bank.pay(accountId, institution.own('cash'), 444_43n)).toBe('exceeds_credits');
    await bank.close(1);
    await bank.work();
    expect(await bank.balance(accountId)).toBe(1_500_00n);
    expect((await standingOf(loan)).principal).toBe(900_00n + 90n - 444_42n);
    expect(await bank.wrong()).toEqual([]);
  });
});

describe('savings', () => {
  it('earn by the day, and get their interest less tax each month', async () => {
    const bank = await saver(TAXED);
    await bank.liveThrough(9);
    await bank.pay(bank.current, bank.own, 1_000_00n);
    expect(await bank.standing()).toMatchObject({ accrued: 10_00n, nextPosting: FIRST + 31 });
    await bank.liveThrough(30);
    await bank.liveThrough(31);
    expect(await bank.standing()).toMatchObject({
      balance: 2_038_29n,
      accrued: 2_04n,
      postings: [{ from: FIRST, to: FIRST + 30, gross: 52_00n, tax: 13_71n }],
    });
    const { expenses } = await profitAndLoss(bank.institution, { to: FIRST + 30 });
    expect(expenses.lines).toMatchObject([{ code: CODES.expense, amount: 52_00n }]);
    const { liabilities } = await balanceSheet(bank.institution);
    expect(liabilities.lines.map(({ name, amount }) => [name, amount]).slice(1)).toEqual([
      ['Deposits', 2_038_29n],
      ['Accrued interest payable', 2_03n],
      ['Withholding tax payable', 13_71n],
    ]);
  });

  it('get a code for the tax later, but no second one', async () => {
    const untaxed = { ...SAVINGS, codes: { ...CODES, tax: undefined } };
    const bank = await saver(untaxed);
    const add = (...later: object[]) =>
      openInstitution(client, parseCharter({ ...bank.file, terms: [TERMS, untaxed, ...later] }));
    const taxed = { ...SAVINGS, from: '2024-01-10', tax: '25%' };
    const { institution } = await add(taxed, { ...untaxed, from: '2024-06-01', tax: '0%' });
    expect(institution.version).toBe(3);
    const other = { ...taxed, from: '2024-03-01', codes: { ...CODES, tax: 2041 } };
    expect(await refusal(add(other))).toBe('terms_differ');
    const withheld = () => bank.balance(institution.coded('tax', CODES.tax));
    await bank.liveThrough(30);
    await bank.liveThrough(31);
    expect(await withheld()).toBe(7_75n);
    await closeDeposit(bank.deposit, {});
    expect(await withheld()).toBeGreaterThan(7_75n);
  });

  it('earn nothing while they are overdrawn', async () => {
    const bank = await saver();
    await bank.liveThrough(1);
    await bank.pay(bank.own, bank.current, 1_500_00n, { flags: TransferFlag.overdrawing });
    await bank.liveThrough(4);
    expect(await bank.standing()).toMatchObject({ balance: -500_00n, accrued: 2_00n });
    expect(await message(closeDeposit(bank.deposit))).toMatch(/overdrawn by 498\.00/);
  });

  it('get their interest through a block of debits, and after a block of credits', async () => {
    const bank = await saver(TAXED);
    await client.transfer(block({ ...bank.order(bank.own), sides: 'debits' }));
    await bank.liveThrough(30);
    expect(await bank.balance(bank.own)).toBe(1_022_83n);
    expect(await refusal(closeDeposit(bank.deposit))).toBe('account_blocked');

    const order = block({ ...bank.order(bank.own), sides: 'credits' });
    await client.transfer(order);
    await bank.close(59);
    expect((await bank.work()).at(-1)!.refusals).toMatchObject({ count: 1 });
    await client.transfer(liftOf(order, { id: id() }));
    await bank.liveThrough(90);
    const { postings } = await bank.standing();
    expect(postings.map(({ gross }) => gross)).toEqual([31_00n, 29_66n, 32_38n]);
  });

  it('are closed once, with the interest of all closed days', async () => {
    const bank = await saver();
    await bank.close(33);
    const ending = { day: FIRST + 34, penalty: 0n, paidOut: 1_034_09n };
    const both = await Promise.all([closeDeposit(bank.deposit), closeDeposit(bank.deposit)]);
    expect(both).toMatchObject([ending, ending]);
    expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
    await bank.liveThrough(61);
    expect(await bank.balance(bank.current)).toBe(5_034_09n);
    expect(await bank.pay(bank.current, bank.own, 1n)).toBe('credit_account_already_closed');
    expect(await bank.standing()).toMatchObject({ accrued: 0n, nextPosting: null, ending });
    expect((await profitAndLoss(bank.institution)).expenses.total).toBe(34_09n);
  });
});

describe('a term deposit', () => {
  it('keeps its rate and its money, and pays both out at maturity', async () => {
    const bank = await saver({ post: 'maturity' }, TERM);
    const lower = { ...SAVINGS, post: 'maturity', from: '2024-01-03', rate: '1%' };
    await openInstitution(
      client,
      parseCharter({ ...bank.file, terms: [...bank.file.terms, lower] }),
    );
    expect(await bank.pay(bank.own, bank.current, 1n)).toBe('debit_account_already_closed');
    expect(await bank.pay(bank.current, bank.own, 1n)).toBe('credit_account_already_closed');
    await bank.liveThrough(3);
    expect(await bank.standing()).toMatchObject({ available: 0n, accrued: 4_00n, ending: null });
    await bank.liveThrough(7);
    expect(await bank.balance(bank.current)).toBe(5_005_00n);
    expect((await bank.standing()).ending).toMatchObject({ paidOut: 1_005_00n });
    expect((await profitAndLoss(bank.institution)).expenses.total).toBe(5_00n);
    expect(await openDeposit(bank.institution, bank.request)).toMatchObject({ isNew: false });
  });

  it('stays closed when its interest is added', async () => {
    const bank = await saver({}, { maturity: FIRST + 40 });
    await bank.liveThrough(31);
    expect(await bank.standing()).toMatchObject({ balance: 1_031_00n, available: 0n });
    expect(await bank.pay(bank.own, bank.current, 1n)).toBe('debit_account_already_closed');
  });

  it('is closed early for a penalty', async () => {
    const bank = await saver({ post: 'maturity' }, TERM);
    await bank.liveThrough(1);
    const close = (penalty: bigint) => closeDeposit(bank.deposit, { penalty });
    expect(await message(close(1_002_01n))).toMatch(/penalty: more than the deposit's 1002\.00/);
    expect(await close(10_00n)).toMatchObject({ paidOut: 992_00n, isNew: true });
    expect(await close(10_00n)).toMatchObject({ paidOut: 992_00n, isNew: false });
    expect(await refusal(close(0n))).toBe('deposit_differs');
    await bank.liveThrough(7);
    expect(await bank.balance(bank.current)).toBe(4_992_00n);
    expect((await profitAndLoss(bank.institution)).result).toBe(8_00n);
  });

  it('loses no interest to a block that is in force on a posting day', async () => {
    const term = { maturity: FIRST + 70 };
    const [free, bank] = [await saver(TAXED, term), await saver(TAXED, term)];
    const order = block({ ...bank.order(bank.own), sides: 'debits' });
    await client.transfer(order);
    await bank.liveThrough(40);
    expect(await bank.standing()).toMatchObject({ postings: [], available: 0n });
    await client.transfer(liftOf(order, { id: id() }));
    for (const one of [free, bank]) await one.liveThrough(70);
    const { postings, ending } = await free.standing();
    expect(postings).toHaveLength(3);
    expect(await bank.standing()).toMatchObject({ postings, ending });
  });

  it("does not get the rate of another amount's tier from a call that failed", async () => {
    const bank = await saver({ tiers: [{ above: '2,000.00', rate: '40%' }] });
    const contract = { ...bank.deposit.contract, ...TERM, number: 2, fixedRate: 400_000 };
    await client.createAccounts(new Deposit(bank.institution, bank.party, contract).newAccounts);
    const asked = (amount: bigint) =>
      refusal(openDeposit(bank.institution, { ...bank.request, ...TERM, number: 2, amount }));
    expect([await asked(1_00n), await asked(3_500_00n)]).toEqual(['deposit_differs', 'done']);
  });

  it('keeps a blocked amount past its maturity, and pays it out when the block is lifted', async () => {
    const bank = await saver({ post: 'maturity' }, TERM);
    const order = blockAmount({ ...bank.order(bank.own), amount: 300_00n });
    expect((await client.transfer(order)).status).toBe('created');
    await bank.liveThrough(6);
    expect(await bank.standing()).toMatchObject({ balance: 300_00n, ending: null });
    await client.transfer(liftOf(order, { id: id() }));
    await bank.liveThrough(7);
    expect(await bank.balance(bank.current)).toBe(5_005_00n);
    expect((await bank.standing()).ending).not.toBeNull();
  });
});

it('lets the first day be corrected until a deposit is opened, and lets no scheduler then pay years of interest', async () => {
  const bank = await newBank([SAVINGS]);
  const correct = (firstDay: string) =>
    openInstitution(client, parseCharter({ ...bank.file, firstDay }));
  const { institution } = await correct('2023-12-31');
  await correct('2024-01-01');
  const { party } = await bank.customer(1_000_00n);
  await institution.present();
  await openDeposit(institution, { party, number: 1, product: SAVINGS.product, amount: 1_000_00n });
  expect(await refusal(correct('2023-12-31'))).toBe('institution_differs');
  const nowMs = Date.UTC(2024, 5, 1, 12);
  const closing = closeDay([institution], { day: FIRST + 151, withMissed: true, nowMs });
  expect(await refusal(closing)).toBe('day_stale');
});

it('refuses bad deposits with their field, and makes nothing of them', async () => {
  const { institution, request, party } = await saver();
  const answer = (changed: Partial<NewDeposit>) =>
    message(openDeposit(institution, { ...request, number: 2, ...changed }));
  expect(await answer({ product: 1 })).toMatch(/product: .*loans/);
  expect(await answer({ amount: 4_000_01n })).toMatch(/amount: more than the 4000\.00/);
  expect(await answer({ maturity: FIRST })).toMatch(/until: must be after 2024-01-01/);
  expect(await answer({ ...TERM, amount: 0n })).toMatch(/amount: /);
  expect(await answer({ number: 1_000 })).toMatch(/deposit: must be a number, 1 to 999/);
  expect(await answer({ number: 1, amount: 5n })).toMatch(/amount: deposit 1 .* different/);
  expect(await Deposit.allOf(institution, party)).toHaveLength(1);
  const loan = { party, number: 1, product: SAVINGS.product, principal: 9n, count: 1, every: 1 };
  const lent = openInstalmentLoan(institution, { ...loan, step: 'days' });
  expect(await message(lent)).toMatch(/product: .*deposit/);
});

it('refuses bad products with their field, and enters none of the file', async () => {
  const { institution, file } = await newBank();
  const answer = (...products: object[]) =>
    message(
      (async () =>
        openInstitution(client, parseCharter({ ...file, terms: [SAVINGS, ...products] })))(),
    );
  const other = { ...SAVINGS, product: 8 };
  const tiers = [
    { above: '500.00', rate: '2%' },
    { above: '100.00', rate: '3%' },
  ];
  expect(await answer({ ...other, tiers })).toMatch(/tiers\.1\.above: .*lowest balance up/);
  expect(await answer({ ...other, product: 1, from: '2024-02-01' })).toMatch(
    /product: loans use the number 1/,
  );
  expect(await answer({ ...other, codes: { ...CODES, deposit: 2010 } })).toMatch(
    /codes\.deposit: /,
  );
  expect(await answer({ ...SAVINGS, from: '2024-02-01', post: 'yearly' })).toMatch(/post: differs/);
  const fresh = await Institution.load(client, institution.ledger);
  expect((await fresh.present()).terms).toHaveLength(1);
  expect(fresh.version).toBe(0);
});

const lives = fc.record({
  bands: fc.boolean(),
  payOut: fc.boolean(),
  moves: fc.array(
    fc.record({
      day: fc.nat(64),
      saver: fc.nat(2),
      amount: fc.bigInt(-2_000_00n, 3_000_00n),
      isWorked: fc.boolean(),
    }),
    { minLength: 10, maxLength: 20 },
  ),
});

it('posts what the daily balances have earned, once, however late and however many runners work', async () => {
  const DAY_PARTS = 360n * 1_000n;
  const halfEven = (parts: bigint, by: bigint) => {
    const [whole, twice] = [parts / by, 2n * (parts % by)];
    return whole + (twice > by || (twice === by && whole % 2n === 1n) ? 1n : 0n);
  };
  const life = fc.property(lives, async ({ bands, payOut, moves }) => {
    const tiers = [{ above: '2,000.00', rate: '7.3%' }];
    const bank = await newBank([{ ...SAVINGS, rate: '3.1%', tiers, bands, payOut, tax: '25%' }]);
    const savers = [];
    for (const unit of [1, 2, 2]) {
      const { party, accountId } = await bank.customer(100_000_00n, unit);
      const asked = { party, number: 1, product: SAVINGS.product, amount: 1_999_99n };
      const { deposit } = await openDeposit(bank.institution, asked);
      savers.push({ deposit, accountId, balance: asked.amount, parts: 0n, posted: [] as bigint[] });
    }
    const runners = [bank.institution, await Institution.load(client, bank.institution.ledger)];
    let work: Promise<unknown> = Promise.resolve();
    for (let day = 0; day <= 64; day += 1) {
      for (const move of moves.filter((one) => one.day === day)) {
        const { deposit, accountId } = savers[move.saver]!;
        const [own, { amount }] = [deposit.account('principal'), move];
        if (day > 0) await bank.close(day - 1);
        if (move.isWorked) work = work.then(() => Promise.all(runners.map(bank.work)));
        const status = await (amount < 0n
          ? bank.pay(own, accountId, -amount)
          : bank.pay(accountId, own, amount));
        if (status === 'created') savers[move.saver]!.balance += amount;
      }
      for (const one of savers) {
        const above = one.balance > 2_000_00n ? one.balance - (bands ? 2_000_00n : 0n) : 0n;
        one.parts += above * 73n + (one.balance - above) * 31n;
        if (day !== 30 && day !== 59) continue;
        const gross = halfEven(one.parts, DAY_PARTS);
        one.posted.push(gross);
        one.parts = 0n;
        if (!payOut) one.balance += gross - halfEven(gross, 4n);
      }
    }
    await bank.close(64);
    await work;
    await Promise.all(runners.map(bank.work));
    for (const { deposit, balance, posted } of savers) {
      const standing = await depositStandingOf(deposit);
      expect(standing.postings.map(({ gross }) => gross)).toEqual(posted.filter(Boolean));
      expect(standing.balance).toBe(balance);
    }
    expect(await bank.wrong()).toEqual([]);
  });
  await fc.assert(life, { numRuns: 3, endOnFailure: true });
});
