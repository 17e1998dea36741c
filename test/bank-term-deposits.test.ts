import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { lockOf } from '../bank/deposits/posting.ts';
import {
  balanceSheet,
  closeAccount,
  closeDeposit,
  Deposit,
  depositStandingOf,
  formatDay,
  Institution,
  importDeposit,
  importDeposits,
  LoanImport,
  type NewDeposit,
  openDeposit,
  openInstitution,
  parseCharter,
  parseDay,
  previewClose,
  profitAndLoss,
  type RunningDeposit,
  readStatement,
  TransferCode,
} from '../bank/index.ts';
import {
  block,
  blockAccount,
  blockAmount,
  id,
  liftOf,
  TransferFlag,
  voidOf,
} from '../client/index.ts';
import { FIRST, MIGRATION, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
/** 1,000.00 earn 1.00 a day. */
const TERM = { ...SAVINGS, post: 'maturity' };
const AGAINST = { against: MIGRATION.code };
const message = (asked: Promise<unknown>) => asked.then(() => 'done', String);

/** The product has the first rules, and the others are changes of them. */
async function bankWith(rules: object = {}, ...later: object[]) {
  const terms = [{}, ...later].map((change) => ({ ...TERM, ...rules, ...change }));
  const bank = await newBank(terms, { chart: [MIGRATION] });
  const ledger = bank.institution.ledger.number;
  await client.createAccounts([blockAccount(ledger)]);
  return {
    ...bank,
    ledger,
    order: (accountId: bigint) => ({ id: id(), accountId, ledger, reason: 'Court order' }),
    /** Closes the days before this one at once, and works them late. */
    async goTo(day: number) {
      await bank.close(day - 1);
      expect((await bank.work()).map(({ refusals }) => refusals.first).join('')).toBe('');
      expect(await bank.wrong()).toEqual([]);
    },
    /** A customer puts all of 1,000.00 into a deposit, by default for five days. */
    async saver(asked: Partial<NewDeposit> = {}) {
      const { party, accountId: current } = await bank.customer(1_000_00n, 2);
      const term = { number: 1, product: TERM.product, amount: 1_000_00n, maturity: FIRST + 5 };
      const request = { party, ...term, ...asked };
      const { deposit } = await openDeposit(bank.institution, request);
      const standing = () => depositStandingOf(deposit);
      return { party, current, request, deposit, own: deposit.account('principal'), standing };
    },
  };
}

describe('a deposit that renews', () => {
  it("goes on with or without its interest after tax, at the product's rate of that day", async () => {
    const later = [
      { from: '2024-01-04', rate: '72%' },
      { from: '2024-01-07', rate: '18%' },
    ];
    const bank = await bankWith({ tax: '20%' }, ...later);
    expect(bank.institution.version).toBe(2);
    const all = await bank.saver({ renew: 'all' });
    const principal = await bank.saver({ renew: 'principal' });
    expect(bank.institution.version).toBe(3);
    await bank.goTo(8);
    const second = { renewedOn: FIRST + 5, maturity: FIRST + 10, rate: 720_000, available: 0n };
    expect(await all.standing()).toMatchObject({ ...second, balance: 1_004_00n });
    expect(await principal.standing()).toMatchObject({ ...second, balance: 1_000_00n });
    await bank.goTo(15);
    const grossOf = async (one: typeof all) => (await one.standing()).postings.map((p) => p.gross);
    expect(await grossOf(all)).toEqual([5_00n, 10_04n, 2_53n]);
    expect(await grossOf(principal)).toEqual([5_00n, 10_00n, 2_50n]);
    expect(await bank.balance(principal.current)).toBe(14_00n);
    for (const { own, current } of [all, principal])
      expect(await bank.pay(own, current, 1n)).toBe('debit_account_already_closed');
    const asked = { accountId: principal.current, limit: 10 };
    const { lines } = await readStatement(bank.institution, asked);
    expect(lines.at(-1)).toMatchObject({ description: 'Interest paid out, deposit 1' });
    expect(lines.at(-2)).toMatchObject({ valueDay: '2024-01-11', amount: 8_00n });
    const other = openDeposit(bank.institution, { ...all.request, renew: undefined });
    expect(await message(other)).toMatch(/renew: deposit 1 .* different/);
  });

  it('keeps to the end of the month, and keeps the tier with which a term began', async () => {
    const tiers = [{ above: '1,070.00', rate: '72%' }];
    const bank = await bankWith({ post: 'monthly', tiers });
    await bank.goTo(30);
    const until = (day: string) => ({ renew: 'all', maturity: parseDay('until', day) }) as const;
    const [one, two] = [
      await bank.saver(until('2024-02-29')),
      await bank.saver(until('2024-03-31')),
    ];
    await bank.goTo(152);
    for (const { standing } of [one, two])
      expect((await standing()).postings.map(({ to }) => formatDay(to + 1))).toEqual([
        ...['2024-02-29', '2024-03-31', '2024-04-30', '2024-05-31'],
      ]);
    // Both pass the tier on 30 April, where only the first renews.
    expect((await one.standing()).postings.at(-1)!.gross).toBe(67_75n);
    expect((await two.standing()).postings.at(-1)!.gross).toBe(33_87n);
    expect(await two.standing()).toMatchObject({ rate: 720_000 });
  });

  it('is closed without a penalty on a maturity and in its days of grace', async () => {
    const bank = await bankWith({ graceDays: 2, penalty: { fee: '9.00' } });
    const renew = { renew: 'principal' } as const;
    const savers = [];
    for (let i = 0; i < 4; i += 1) savers.push(await bank.saver(renew));
    const got = [];
    for (const [i, day] of [4, 5, 7, 8].entries()) {
      await bank.close(day - 1);
      await closeDeposit(savers[i]!.deposit);
      got.push(await bank.balance(savers[i]!.current));
    }
    expect(got).toEqual([995_00n, 1_005_00n, 1_007_00n, 999_00n]);
    await bank.goTo(16);
    expect(await savers[1]!.standing()).toMatchObject({ maturity: FIRST + 5, renewedOn: null });
    expect((await profitAndLoss(bank.institution)).expenses.total).toBe(24_00n);
  });

  it('lets a creditor have a blocked amount from a maturity on, and keeps the rest', async () => {
    const bank = await bankWith();
    const { own, current, standing } = await bank.saver({ renew: 'all' });
    const order = blockAmount({ ...bank.order(own), amount: 305_00n });
    await client.transfer(order);
    await bank.goTo(6);
    expect(await bank.pay(own, current, 1n)).toBe('exceeds_credits');
    await client.transfer(liftOf(order, { id: id() }));
    expect(await bank.pay(own, bank.institution.own('cash'), 305_00n)).toBe('created');
    await bank.goTo(7);
    expect(await bank.pay(current, own, 1n)).toBe('credit_account_already_closed');
    await bank.goTo(10);
    expect(await standing()).toMatchObject({ balance: 700_00n + 1_00n + 2_80n, available: 0n });
  });

  it.each([
    ['maturity', 33],
    ['monthly', 32],
  ])('pays out its interest after a creditor has had a part, posted %s', async (post, seizedOn) => {
    const bank = await bankWith({ post });
    const { own, current } = await bank.saver({ renew: 'principal', maturity: FIRST + 32 });
    await bank.goTo(31);
    const order = blockAmount({ ...bank.order(own), amount: 500_00n });
    await client.transfer(order);
    await bank.goTo(seizedOn);
    await client.transfer(liftOf(order, { id: id() }));
    expect(await bank.pay(own, bank.institution.own('cash'), 500_00n)).toBe('created');
    const before = await bank.balance(current);
    await bank.goTo(64);
    expect(await bank.balance(own)).toBe(500_00n);
    expect(await bank.balance(current)).toBeGreaterThanOrEqual(before + 16_00n);
  });

  it('gives nothing back on demand that was paid in while a block kept it open', async () => {
    const bank = await bankWith();
    const { own, current } = await bank.saver({ renew: 'all' });
    await client.transfer(blockAmount({ ...bank.order(own), amount: 1_00n }));
    await bank.goTo(5);
    await bank.pay(bank.institution.own('cash'), own, 50_000_00n);
    await bank.goTo(6);
    expect(await bank.pay(own, current, 1n)).toBe('exceeds_credits');
  });

  it('pays nothing out while it is frozen, and loses nothing by that', async () => {
    const bank = await bankWith();
    const asked = { renew: 'principal', maturity: FIRST + 20 } as const;
    const { own, current, deposit } = await bank.saver(asked);
    const order = block({ ...bank.order(own), sides: 'debits' });
    await client.transfer(order);
    expect((await depositStandingOf(deposit)).closing).toBeNull();
    await bank.close(22);
    const refusals = (await bank.work()).flatMap(({ refusals }) => refusals.first || []);
    expect(refusals).toEqual([
      expect.stringMatching(/deposit 1: the term's interest .* block is lifted/),
    ]);
    expect(await bank.balance(current)).toBe(0n);
    await client.transfer(liftOf(order, { id: id() }));
    await bank.goTo(31);
    expect(await bank.balance(current)).toBe(20_00n);
    await bank.goTo(40);
    expect([await bank.balance(own), await bank.balance(current)]).toEqual([1_000_00n, 40_00n]);
  });

  it('equals deposits that are opened again by hand, however late and however many runners work', async () => {
    const lives = fc.record({
      days: fc.integer({ min: 2, max: 9 }),
      renew: fc.constantFrom('all', 'principal'),
      compound: fc.constantFrom('posted', 'daily', 'monthly'),
      changedOn: fc.integer({ min: 1, max: 20 }),
      workedOn: fc.uniqueArray(fc.integer({ min: 1, max: 30 }), { maxLength: 3 }),
    });
    const life = fc.property(lives, async ({ days, renew, compound, changedOn, workedOn }) => {
      const rules = { compound, tax: '25%', tiers: [{ above: '1,004.00', rate: '41.3%' }] };
      const change = { from: formatDay(FIRST + changedOn), rate: '7.7%', tax: '10%' };
      const [bank, plain] = [await bankWith(rules, change), await bankWith(rules, change)];
      const saver = await bank.saver({ maturity: FIRST + days, renew });
      const byHand = await plain.saver({ maturity: FIRST + days });
      const runners = [bank.institution, await Institution.load(client, bank.institution.ledger)];
      for (let number = 2; number <= 5; number += 1) {
        await plain.goTo((number - 1) * days);
        const amount = renew === 'all' ? await plain.balance(byHand.current) : 1_000_00n;
        const maturity = FIRST + number * days;
        await openDeposit(plain.institution, { ...byHand.request, number, amount, maturity });
      }
      const end = 5 * days;
      for (const day of workedOn.filter((one) => one < end).sort((a, b) => a - b)) {
        await bank.close(day - 1);
        await Promise.all(runners.map(bank.work));
      }
      await Promise.all([plain.goTo(end), bank.close(end - 1)]);
      const preview = await previewClose(saver.deposit);
      const [ending] = await Promise.all([closeDeposit(saver.deposit), ...runners.map(bank.work)]);
      expect(ending).toMatchObject({ penalty: 0n, paidOut: preview.paidOut });
      expect(await bank.balance(saver.current)).toBe(await plain.balance(byHand.current));
      await bank.goTo(end + 1);
    });
    await fc.assert(life, { numRuns: 3, endOnFailure: true });
  });
});

describe('closing early', () => {
  it.each([
    [{ days: 30 }, 30_00n],
    [{ days: 30, sparesPrincipal: true }, 7_50n],
    [{ ofInterest: '50%' }, 5_00n],
    [{ ofAmount: '1%', fee: '25.00' }, 35_00n],
    [{ fee: '5,000.00' }, 1_007_50n],
  ])('under %o books what the preview has', async (rule, penalty) => {
    const dearer = { from: '2024-01-03', penalty: { fee: '777.00' } };
    const bank = await bankWith({ tax: '25%', penalty: rule }, dearer);
    expect(bank.institution.version).toBe(3);
    const { deposit, current, standing } = await bank.saver({ maturity: FIRST + 60 });
    await bank.close(9);
    const ending = { day: FIRST + 10, penalty, paidOut: 1_007_50n - penalty };
    const preview = await previewClose(deposit);
    expect(preview).toEqual({ ...ending, interest: 10_00n, tax: 2_50n });
    expect((await standing()).closing).toEqual(preview);
    expect(await closeDeposit(deposit)).toEqual({ ...ending, isNew: true });
    expect(await closeDeposit(deposit)).toEqual({ ...ending, isNew: false });
    expect(await bank.balance(current)).toBe(ending.paidOut);
    await bank.goTo(11);
  });

  it("takes a clerk's penalty in place of the product's, also through the service", async () => {
    const bank = await bankWith({ penalty: { days: 30 } });
    const { party, own } = await bank.saver({ renew: 'all' });
    const key = { ledger: bank.ledger, customer: party, deposit: 1 };
    const { deposit } = await client.bank.getDeposit(key);
    expect(deposit).toMatchObject({ renew: 'all', closing: { penalty: '3000' } });
    const preview = (penalty?: bigint) => client.bank.previewCloseDeposit({ ...key, penalty });
    expect((await preview()).closing).toEqual(deposit!.closing);
    expect((await preview(0n)).closing).toMatchObject({ penalty: '0', paidOut: '100000' });
    expect(await preview(1_000_01n)).toMatchObject({ status: 'insufficient_funds' });
    const order = block({ ...bank.order(own), sides: 'debits' });
    await client.transfer(order);
    expect(await preview()).toMatchObject({ status: 'account_blocked' });
    await client.transfer(liftOf(order, { id: id() }));
    const { ending } = await client.bank.closeDeposit({ ...key, penalty: 0n });
    expect(ending).toMatchObject({ penalty: '0', paidOut: '100000' });
  });

  it('costs what the manual says, and keeps its rule when new terms leave it out', async () => {
    const bank = await bankWith({ rate: '3.65%', dayCount: 'ACT/365', penalty: { days: 90 } });
    const terms = [{ ...TERM, from: '2024-01-02', rate: '3.65%', dayCount: 'ACT/365', tax: '1%' }];
    await openInstitution(client, parseCharter({ ...bank.file, terms }));
    expect((await bank.institution.present()).terms[1]!.deposit!.penalty).toMatchObject({
      days: 90,
    });
    const { deposit } = await bank.saver({ maturity: FIRST + 366 });
    await bank.close(29);
    expect(await previewClose(deposit)).toMatchObject({ interest: 3_00n, penalty: 9_00n });
  });

  it('refuses bad rules and renewals with their field', async () => {
    const bank = await bankWith({ post: 'monthly' });
    const terms = (penalty: object) => [{ ...TERM, product: 8, penalty }];
    const open = async (penalty: object) =>
      openInstitution(client, parseCharter({ ...bank.file, terms: terms(penalty) }));
    expect(await message(open({ ofAmount: '101%' }))).toMatch(/terms\.0\.penalty\.ofAmount: /);
    expect(await message(open({ days: -1 }))).toMatch(/terms\.0\.penalty\.days: /);
    expect(await message(bank.saver({ renew: 'all', maturity: undefined }))).toMatch(/renew: only/);
    expect(await message(bank.saver({ renew: 'yes' as never }))).toMatch(/renew: must be all/);
    expect(bank.institution.version).toBe(2);
  });
});

describe('the lock', () => {
  const voidLock = async (own: bigint) => {
    const [lock] = await Array.fromAsync(client.statement(own, { code: TransferCode.lock }));
    expect((await client.transfer(voidOf(lock!, { id: id() }))).status).toBe('created');
  };

  it('is named by the check once it is voided, and set again by the work', async () => {
    const bank = await bankWith();
    const { own, current, standing } = await bank.saver();
    await bank.goTo(1);
    await voidLock(own);
    expect(await bank.wrong()).toEqual([expect.stringMatching(/deposit 1 of .* is not locked/)]);
    await bank.goTo(2);
    expect(await bank.pay(own, current, 1n)).toBe('debit_account_already_closed');
    await bank.goTo(5);
    expect(await standing()).toMatchObject({ postings: [{ gross: 5_00n }], balance: 0n });
  });

  it('is reported for as long as a block keeps it from being set', async () => {
    const bank = await bankWith();
    const { own } = await bank.saver();
    await voidLock(own);
    await client.transfer(blockAmount({ ...bank.order(own), amount: 1n }));
    await bank.close(0);
    expect((await bank.work())[0]!.refusals.first).toMatch(/deposit 1: .*blocked/);
    expect(await bank.wrong()).toHaveLength(1);
  });

  it.each([FIRST + 5, undefined])(
    'is set on a deposit whose opening has lost a race for the money',
    async (maturity) => {
      const bank = await bankWith({ post: 'monthly' });
      const { party, accountId } = await bank.customer(1_000_00n);
      const cash = bank.institution.own('cash');
      const asked = { party, product: TERM.product, amount: 1_000_00n, maturity };
      const open = (number: number) => refusal(openDeposit(bank.institution, { ...asked, number }));
      const answers = await Promise.all([1, 2, 3, 4].map(open));
      expect(answers.toSorted()).toEqual(['done', ...Array(3).fill('insufficient_funds')]);
      const all = await Deposit.allOf(bank.institution, party);
      const lost = all.find(({ number }) => answers[number - 1] !== 'done')!;
      const own = lost.account('principal');
      expect(await bank.pay(cash, own, 1n)).toBe('credit_account_already_closed');
      await bank.goTo(1);
      await bank.pay(cash, accountId, 1_000_00n);
      expect(await open(lost.number)).toBe('done');
      expect(await bank.pay(cash, own, 1n)).toMatch(maturity ? 'closed' : 'created');
    },
  );

  it('gives back what was paid into a deposit whose opening broke off', async () => {
    const bank = await bankWith();
    const { deposit, party, current } = await bank.saver();
    const left = new Deposit(bank.institution, party, { ...deposit.contract, number: 2 });
    await client.createAccounts(left.newAccounts);
    await bank.pay(bank.institution.own('cash'), left.account('principal'), 50_000_00n);
    await bank.goTo(1);
    expect(await bank.balance(current)).toBe(50_000_00n);
    expect(await bank.pay(current, left.account('principal'), 1n)).toMatch('closed');
    await bank.goTo(6);
  });

  /** Leaves what a kill between an opening's two calls does. */
  async function brokenOff() {
    const bank = await bankWith();
    const { party, accountId } = await bank.customer(1_000_00n);
    const term = { number: 1, product: TERM.product, maturity: FIRST + 5 };
    const contract = { ...term, firstDay: FIRST, fixedRate: 360_000, hasSpareCurrent: false };
    const left = new Deposit(bank.institution, party, contract);
    await client.createAccounts(left.newAccounts);
    const cash = bank.institution.own('cash');
    return {
      ...{ bank, party, left },
      spend: () => bank.pay(accountId, cash, 1n),
      payIn: () => bank.pay(cash, left.account('principal'), 1n),
      repeat: () => refusal(openDeposit(bank.institution, { ...term, party, amount: 1_000_00n })),
    };
  }

  it('is named by the check if an empty opening broke off, which is shown as such', async () => {
    const { bank, party, payIn, repeat } = await brokenOff();
    const shown = async () =>
      (await client.bank.getDeposit({ ledger: bank.ledger, customer: party, deposit: 1 })).deposit;
    expect(await shown()).toMatchObject({ unopened: true });
    await bank.close(0);
    expect(await bank.wrong()).toEqual([expect.stringMatching(/deposit 1 of .* is not locked/)]);
    await bank.goTo(2);
    expect(await payIn()).toBe('credit_account_already_closed');
    expect(await repeat()).toBe('done');
    expect(await shown()).toMatchObject({ unopened: false, balance: '100000' });
  });

  it('is set by a repeat that is refused, and outlasts the maturity', async () => {
    const { bank, party, spend, payIn, repeat } = await brokenOff();
    await spend();
    expect(await repeat()).toBe('insufficient_funds');
    expect(await payIn()).toBe('credit_account_already_closed');
    await closeAccount(bank.institution, { party });
    await bank.goTo(6);
    expect(await payIn()).toBe('credit_account_already_closed');
  });

  it('is taken off savings that were opened just before it was set', async () => {
    const bank = await bankWith({ post: 'monthly' });
    const { deposit, own, current } = await bank.saver({ maturity: undefined });
    await client.transfer(lockOf(deposit));
    await bank.goTo(1);
    expect(await bank.pay(own, current, 1_000_00n)).toBe('created');
  });
});

describe('an imported deposit', () => {
  const running = async (more: Partial<RunningDeposit> = {}): Promise<RunningDeposit> => ({
    ...{ party: await client.partyIn(2), number: 1, product: TERM.product, fixedRate: 720_000 },
    ...{ amount: 1_000_00n, accrued: 40_00n, start: FIRST - 20, maturity: FIRST + 5, ...more },
  });

  it('runs on with its days, rate, renewal and interest, of which the old part is no expense', async () => {
    const bank = await bankWith();
    const asked = await running({ renew: 'principal' });
    const dry = await importDeposit(bank.institution, asked, { ...AGAINST, isDryRun: true });
    expect([dry.isNew, bank.institution.version]).toEqual([true, 2]);
    const both = await Promise.all(
      [1, 2].map(() => importDeposit(bank.institution, asked, AGAINST)),
    );
    expect(both.filter(({ isNew }) => isNew)).toHaveLength(1);
    const { deposit } = both[0]!;
    expect(await depositStandingOf(deposit)).toMatchObject({ accrued: 40_00n, available: 0n });
    await bank.goTo(1);
    const { liabilities } = await balanceSheet(bank.institution);
    expect(liabilities.lines.at(-1)).toMatchObject({ code: MIGRATION.code, amount: -1_040_00n });
    await bank.goTo(30);
    expect(await bank.balance(deposit.account('current'))).toBe(50_00n + 25_00n);
    expect((await profitAndLoss(bank.institution)).expenses.total).toBe(10_00n + 25_00n);
    expect(await importDeposit(bank.institution, asked, AGAINST)).toMatchObject({ isNew: false });
    const other = importDeposit(bank.institution, { ...asked, accrued: 1n }, AGAINST);
    expect(await refusal(other)).toBe('deposit_differs');
  });

  it.each(['posted', 'daily', 'monthly'])(
    'ends as if it had always been here, compounded %s',
    async (compound) => {
      const bank = await bankWith({ compound, post: 'quarterly', tax: '25%' });
      const native = await bank.saver({ maturity: FIRST + 100 });
      await bank.goTo(45);
      const { accrued, rate: fixedRate } = await native.standing();
      const asked = await running({ accrued, fixedRate, start: FIRST, maturity: FIRST + 100 });
      // The import comes late, after the work of a posting day.
      await bank.goTo(93);
      const { deposit } = await importDeposit(
        bank.institution,
        { ...asked, asOf: FIRST + 45 },
        AGAINST,
      );
      await bank.goTo(94);
      await bank.goTo(101);
      const [ours, theirs] = [await depositStandingOf(deposit), await native.standing()];
      expect(ours.postings.map(({ to }) => to)).toEqual(theirs.postings.map(({ to }) => to));
      // The accrued interest was rounded to a cent.
      expect(Math.abs(Number(ours.ending!.paidOut - theirs.ending!.paidOut))).toBeLessThanOrEqual(
        1,
      );
    },
  );

  it('gets its interest if it is closed at once, and is completed after a kill', async () => {
    const bank = await bankWith({ post: 'monthly' });
    const savings = await running({ maturity: undefined });
    const { deposit } = await importDeposit(bank.institution, savings, AGAINST);
    expect(await closeDeposit(deposit)).toMatchObject({ paidOut: 1_040_00n });

    const asked = await running({ party: savings.party, number: 2 });
    const contract = { ...deposit.contract, number: 2, maturity: asked.maturity! };
    const begun = new Deposit(bank.institution, asked.party, contract);
    await client.createAccounts(begun.newAccounts);
    await bank.goTo(8);
    expect(await importDeposit(bank.institution, asked, AGAINST)).toMatchObject({ isNew: true });
    // The accrued 40.00 were due on the day of the import, and have earned 0.40 since.
    expect((await depositStandingOf(begun)).ending).toMatchObject({ paidOut: 1_050_40n });
    await bank.goTo(33);
  });

  it('takes the day of its own file, whatever an earlier file has brought or begun', async () => {
    const bank = await bankWith();
    const [first, begun, second, third] = await Promise.all([1, 2, 3, 4].map(() => running()));
    const bring = (key: string, ...rows: RunningDeposit[]) =>
      importDeposits(bank.institution, rows, { ...AGAINST, key });
    await bring('old', first!);
    const send = vi.spyOn(client, 'createTransfers').mockRejectedValue(new Error('killed'));
    await expect(bring('old', begun!)).rejects.toThrow('killed');
    send.mockRestore();
    await bank.goTo(3);
    await bring('new', first!, second!);
    expect(await bring('new', third!, { ...begun!, accrued: 46_00n })).toMatchObject([
      { deposit: { contract: { firstDay: FIRST + 3 } } },
      { message: expect.stringMatching(/^as-of: .* 2024-01-01/) },
    ]);
    expect(await bring('old', begun!)).toMatchObject([{ isNew: true }]);
  });

  it('may be repeated, as an opening may, after the customer has left', async () => {
    const bank = await bankWith();
    const { party, request, deposit } = await bank.saver();
    const asked = await running({ party, number: 2 });
    await closeDeposit((await importDeposit(bank.institution, asked, AGAINST)).deposit);
    await closeDeposit(deposit);
    await closeAccount(bank.institution, { party });
    expect(await importDeposit(bank.institution, asked, AGAINST)).toMatchObject({ isNew: false });
    expect(await openDeposit(bank.institution, request)).toMatchObject({ isNew: false });
  });

  it('is like a loan, whose repeat a closed account does not stop', async () => {
    const bank = await newBank([TERMS], { chart: [MIGRATION] });
    const { party, accountId } = await bank.customer(0n);
    const schedule = { every: 1, step: 'months', method: 'equal-instalments', count: 3 } as const;
    const loan = {
      ...schedule,
      party,
      number: 1,
      product: 1,
      principal: 9_00n,
      nextDue: FIRST + 9,
    };
    const importing = await LoanImport.against(bank.institution, MIGRATION.code);
    await importing.book([loan]);
    const flags = TransferFlag.pending | TransferFlag.closingDebit;
    await bank.pay(accountId, bank.institution.own('cash'), 0n, { flags });
    expect(await importing.check([loan])).toMatchObject([{ isKnown: true }]);
  });

  it('is refused with its field, and stops no other', async () => {
    const bank = await bankWith();
    const [{ party }, gone] = [await bank.saver(), await bank.customer(0n)];
    const flags = TransferFlag.pending | TransferFlag.closingDebit;
    await bank.pay(gone.accountId, bank.institution.own('cash'), 0n, { flags });
    const bad: [Partial<RunningDeposit>, RegExp][] = [
      [{ party }, /^deposit: .* opened here/],
      [{ party: 0n }, /^customer: /],
      [{ number: 1_000 }, /^deposit: must/],
      [{ product: 9 }, /^product: /],
      [{ start: FIRST + 1 }, /^start: /],
      [{ start: FIRST - 5, maturity: FIRST - 5 }, /^until: must be after/],
      [{ maturity: undefined }, /^until: product 7 posts at maturity/],
      [{ fixedRate: undefined }, /^rate: missing/],
      [{ accrued: -1n }, /^accrued: /],
      [{ principal: 1_000_01n }, /^principal: /],
      [{ asOf: FIRST + 1 }, /^as-of: /],
      [{ party: gone.party }, /^customer: .* closed/],
    ];
    const rows = await Promise.all([...bad.map(([more]) => running(more)), running()]);
    expect(await importDeposits(bank.institution, rows, AGAINST)).toMatchObject([
      ...bad.map(([, text]) => ({ message: expect.stringMatching(text) })),
      { isNew: true },
    ]);
    expect(await Deposit.allOf(bank.institution, rows[4]!.party)).toEqual([]);
  });
});
