import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  balanceSheet,
  closeAccount,
  closeDeposit,
  dayExceptions,
  draw,
  Institution,
  listPositions,
  loanBook,
  openAccount,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  openLoan,
  parseCharter,
  profitAndLoss,
  readSchedule,
  readStatement,
  recoverOverdraft,
  repay,
  repriceLoans,
  setLimit,
  standingOf,
  TransferCode,
  workDays,
  writeOff,
  writeOffOverdraft,
} from '../bank/index.ts';
import { interestCollectionOf } from '../bank/overdrafts/interest.ts';
import { Overdraft } from '../bank/overdrafts/overdraft.ts';
import { block, blockAmount, id, liftOf } from '../client/index.ts';
import { Random } from '../ledger/testing/random.ts';
import { message, startOverdraftBanks } from './bank-overdrafts-setup.ts';
import { FIRST, refusal, TERMS } from './bank-setup.ts';

const { root, clientOf, client, cards, clerk, bankOf } = await startOverdraftBanks();
const INSTALMENTS = {
  number: 1,
  product: 1,
  principal: 1_000_00n,
  count: 1,
  step: 'days',
} as const;

type Bank = Awaited<ReturnType<typeof bankOf>>;

/** Gives the balance sheet's amount for each code. */
async function amountsOf({ institution }: Bank, ...codes: number[]): Promise<bigint[]> {
  const { assets, liabilities, memo } = await balanceSheet(institution);
  const lines = [...assets.lines, ...liabilities.lines, ...memo.lines];
  return codes.map((code) => lines.find((line) => line.code === code)?.amount ?? 0n);
}

async function freeze({ ledger }: Bank, accountId: bigint) {
  const order = block({ id: id(), accountId, ledger, sides: 'debits', reason: 'Court' });
  expect((await client.transfer(order)).status).toBe('created');
  return () => client.transfer(liftOf(order, { id: id() }));
}

describe('a limit that is reduced', () => {
  it('keeps the next salary, and the debt bears interest without a limit', async () => {
    const bank = await bankOf();
    const one = await bank.customer(0n, 2_000_00n);
    await one.spend(1_000_00n);
    expect(await one.set(0n)).toMatchObject({ limit: 0n, balance: -1_000_00n, due: 1_000_00n });
    await bank.liveThrough(29);
    expect(await one.standing()).toMatchObject({ daysPastDue: 3, interest: 3_00n });
    await one.payIn(1_800_00n);
    expect([await one.spend(800_01n), await one.spend(700_00n)]).toEqual([
      'exceeds_credits',
      'created',
    ]);
    await bank.liveThrough(31);
    expect(await one.standing()).toMatchObject({ balance: 97_00n, daysPastDue: 0, due: 0n });
  });

  it('under a block of debits holds from the moment at which that is lifted', async () => {
    const bank = await bankOf([TERMS], 20);
    await root.reserveLedger({ ledger: bank.ledger });
    const one = await bank.customer(0n, 2_000_00n);
    await one.spend(500_00n);
    const lift = await freeze(bank, one.accountId);
    const setTo = (limit: bigint) =>
      clerk.bank.setOverdraft({ ledger: bank.ledger, customer: one.party, limit });
    for (const limit of [600_00n, 2_000_00n, 600_00n, 300_00n])
      expect(await setTo(limit)).toMatchObject({
        status: 'created',
        limit: `${limit}`,
        balance: '-50000',
      });
    await bank.liveThrough(22);
    expect(await one.standing()).toMatchObject({ limit: 300_00n, due: 200_00n, daysPastDue: 3 });
    const asked = { accountId: one.accountId, from: FIRST, limit: 10 };
    expect(await readStatement(bank.institution, asked)).toMatchObject({
      closing: -500_00n,
      overdraftLimit: 300_00n,
    });
    await lift();
    await one.payIn(250_00n);
    expect([await one.spend(50_01n), await one.spend(10_00n)]).toEqual([
      'exceeds_credits',
      'created',
    ]);
    await bank.liveThrough(23);
    expect(await Array.fromAsync(client.statement(one.accountId, { blocks: true }))).toEqual([]);
    expect(await one.standing()).toMatchObject({ limit: 300_00n, balance: -260_00n });
    expect([await one.spend(40_01n), await one.spend(40_00n)]).toEqual([
      'exceeds_credits',
      'created',
    ]);
  });

  it("gives a lender no way to lift a court's block, and a writer none to set one", async () => {
    const bank = await bankOf();
    const { accountId } = await bank.customer(100_00n, 0n);
    const [lender, granted] = [
      await clientOf('lender', ['reader', 'writer', 'lender']),
      bank.institution.own('granted'),
    ];
    const order = block({
      id: id(),
      accountId,
      ledger: bank.ledger,
      sides: 'debits',
      reason: 'Court',
    });
    await client.transfer(order);
    const garnished = blockAmount({
      id: id(),
      accountId,
      ledger: bank.ledger,
      amount: 1n,
      reason: 'Court',
    });
    await client.transfer(garnished);
    const lift = (of: typeof order) =>
      lender.transfer({ ...liftOf(of, { id: id() }), creditAccountId: granted });
    expect(await refusal(lift(order))).toBe('permission_denied');
    expect((await lift(garnished)).ok).toBe(false);
    expect(
      await refusal(cards.transfer({ ...garnished, id: id(), creditAccountId: granted })),
    ).toBe('permission_denied');
  });

  it('is as far past due as that of a credit line', async () => {
    const bank = await bankOf([TERMS], 10);
    const [one, line] = [await bank.customer(0n, 5_000_00n), await bank.lend(1_000_00n, 1, 1)];
    await one.spend(1_000_00n);
    await bank.liveThrough(12);
    await Promise.all([one.set(600_00n), setLimit(line, { id: id(), limit: 600_00n })]);
    await bank.liveThrough(17);
    const arrears = { daysPastDue: 5, due: 400_00n };
    expect([await one.standing(), await standingOf(line)]).toMatchObject([arrears, arrears]);
    const performing = await bank.customer(0n, 500_00n);
    await performing.spend(100_00n);
    const { bands } = await loanBook(bank.institution);
    expect(bands[0]).toMatchObject({ loans: 0, principal: 0n });
    expect(bands[1]).toMatchObject({
      loans: 2,
      principal: 2_000_00n,
      due: 800_00n,
    });
  });
});

describe('an account beyond its limit', () => {
  it('bars new credit, but not a limit that agrees to it', async () => {
    const bank = await bankOf([TERMS]);
    const one = await bank.customer(0n, 1_000_00n);
    await bank.overdraw(one.accountId, 1_500_00n);
    const { loan } = await openLoan(bank.institution, {
      party: one.party,
      product: 1,
      margin: 0,
      dueDate: 9,
      limit: 9n,
    });
    await bank.liveThrough(28);
    expect(await message(draw(loan, { id: id(), amount: 1n }))).toMatch(
      /overdraft .* is 2 days past due/,
    );
    expect(await message(one.set(1_500_01n))).toMatch(
      /overdraft .* is 2 days past due, so the limit can't rise; .* at most the overdrawn amount/,
    );
    await one.set(1_500_00n);
    await draw(loan, { id: id(), amount: 1n });
    await writeOff(loan, { id: id() });
    expect(await message(one.set(1_500_01n))).toMatch(
      /^customer: loan 0 .* written off, so the limit/,
    );
    expect(await one.set(1n)).toMatchObject({ limit: 1n });
  });

  it('keeps its days past due if it is within its limit for only part of a day', async () => {
    const bank = await bankOf([TERMS], 20);
    const one = await bank.customer(0n, 2_000_00n);
    await one.spend(1_000_00n);
    await one.set(500_00n);
    await bank.liveThrough(22);
    expect(await one.standing()).toMatchObject({ due: 500_00n, daysPastDue: 3 });
    await one.payIn(600_00n);
    expect(await one.standing()).toMatchObject({ due: 0n, daysPastDue: 0 });
    await one.set(100_00n);
    expect(await one.standing()).toMatchObject({ due: 300_00n, daysPastDue: 3 });
    await bank.liveThrough(23);
    expect(await one.standing()).toMatchObject({ due: 300_00n, daysPastDue: 4 });
  });

  it('earns no income on non-accrual until it is paid', async () => {
    const bank = await bankOf([{ ...TERMS, nonAccrualDays: 2 }], 26);
    const one = await bank.customer(0n, 500_00n);
    await bank.overdraw(one.accountId, 1_000_00n);
    const income = async () => (await profitAndLoss(bank.institution)).result;
    await bank.liveThrough(31);
    // Of 5 days in January, the first 2 have accrued.
    expect(await one.standing()).toMatchObject({ balance: -1_005_00n, daysPastDue: 6 });
    expect([await income(), ...(await amountsOf(bank, 1129, 1190))]).toEqual([2_00n, -3_00n, 0n]);
    await one.payIn(504_00n);
    await bank.liveThrough(33);
    expect([await income(), ...(await amountsOf(bank, 1129))]).toEqual([4_00n, -1_00n]);
    await one.payIn(600_00n);
    await bank.liveThrough(35);
    const { interest } = await closeAccount(bank.institution, { party: one.party });
    await bank.liveThrough(37);
    expect([await income(), ...(await amountsOf(bank, 1129, 1190))]).toEqual([
      5_00n + interest,
      0n,
      0n,
    ]);
  });

  it('is written off once, and recovered', async () => {
    const bank = await bankOf([{ ...TERMS, nonAccrualDays: 2 }], 26);
    const { institution, ledger } = bank;
    const one = await bank.customer(0n, 500_00n);
    const { party, accountId } = one;
    expect(await refusal(writeOffOverdraft(institution, { party, id: id() }))).toBe('nothing_owed');
    await bank.overdraw(accountId, 1_000_00n);
    await bank.liveThrough(32);
    const lift = await freeze(bank, accountId);
    const order = { ledger, customer: party, id: id(), note: { text: 'Insolvent' } };
    const orders = [order, order, { ...order, id: id() }].map((one) =>
      clerk.bank.writeOffOverdraft(one),
    );
    const booked = (await Promise.all(orders)).filter(({ status }) => status === 'created');
    expect(booked).toMatchObject([{ amount: '100701' }]);
    expect(await one.standing()).toMatchObject({
      balance: 0n,
      limit: 0n,
      interest: 0n,
      claim: 1_007_01n,
    });
    await lift();
    await bank.liveThrough(34);
    // The interest in suspense was no income, and is no loss.
    expect((await profitAndLoss(institution)).result).toBe(-1_000_00n);
    expect(await amountsOf(bank, 1129, 1140, 1141, 9040)).toEqual([0n, 0n, 0n, 1_007_01n]);
    expect((await loanBook(institution)).writtenOff).toEqual({ loans: 1, claims: 1_007_01n });
    const { lines } = await readStatement(institution, { accountId, from: FIRST, limit: 10 });
    expect(lines.at(-1)).toMatchObject({
      description: 'Written off',
      amount: 1_005_00n,
      balance: 0n,
    });

    expect(await refusal(one.set(1n))).toBe('in_arrears');
    expect(await message(closeAccount(institution, { party }))).toMatch(/claim of 1007\.01/);
    const recovery = { party, id: id(), amount: 2_000_00n };
    expect(await refusal(recoverOverdraft(institution, recovery))).toBe('insufficient_funds');
    await one.payIn(1_100_00n);
    expect(await recoverOverdraft(institution, recovery)).toMatchObject({
      isNew: true,
      amount: 1_007_01n,
    });
    expect(await recoverOverdraft(institution, recovery)).toMatchObject({
      isNew: false,
      amount: 1_007_01n,
    });
    expect(await one.set(1n)).toMatchObject({ balance: 92_99n, claim: 0n });
    await bank.liveThrough(35);
  });

  it.each([0n, 1_00n])(
    'is written off for blocked interest alone, beside a balance of %s',
    async (left) => {
      const bank = await bankOf([TERMS], 26);
      const { party, accountId, spend, payIn, standing } = await bank.customer(0n, 2_000_00n);
      await spend(1_000_00n);
      await bank.liveThrough(29);
      await payIn(1_000_00n + left);
      const lift = await freeze(bank, accountId);
      await bank.close(30).then(() => bank.work());
      expect(await standing()).toMatchObject({ balance: left, due: 4_00n });
      const order = () => writeOffOverdraft(bank.institution, { party, id: id() });
      expect(await order()).toMatchObject({ amount: 4_00n });
      expect(await refusal(order())).toBe('nothing_owed');
      await lift();
      await bank.liveThrough(32);
      expect(await standing()).toMatchObject({
        balance: left,
        limit: 0n,
        interest: 0n,
        claim: 4_00n,
      });
      expect((await profitAndLoss(bank.institution)).result).toBe(0n);
    },
  );

  it('owes its interest once if that is collected while it is written off', async () => {
    const bank = await bankOf([TERMS], 26);
    const { institution } = bank;
    const { party, accountId, spend, standing } = await bank.customer(0n, 2_000_00n);
    await spend(1_000_00n);
    const lift = await freeze(bank, accountId);
    await bank.liveThrough(30).catch(() => {});
    await lift();
    const overdraft = (await Overdraft.find(institution, await institution.present(), party))!;
    const send = institution.client.createTransfers.bind(institution.client);
    vi.spyOn(institution.client, 'createTransfers').mockImplementation(async (transfers) => {
      if (transfers.some(({ code }) => code === TransferCode.loss))
        expect((await send([interestCollectionOf(overdraft, 4_00n)]))[0]!.ok).toBe(true);
      return send(transfers);
    });
    onTestFinished(() => void vi.restoreAllMocks());
    const owed = (await standing()).interest + 1_000_00n;
    expect(await writeOffOverdraft(institution, { party, id: id() })).toMatchObject({
      amount: owed,
    });
    expect(await standing()).toMatchObject({ balance: 0n, interest: 0n, claim: owed });
  });

  it('without ever having had a limit bears the rate for unarranged overdrafts, also under a late runner', async () => {
    const bank = await bankOf(
      [TERMS, { ...TERMS, product: 2, rate: '72%', unarrangedOverdrafts: true }],
      20,
    );
    const [one, other] = [await bank.customer(0n, 0n), await bank.customer(5n, 0n)];
    await bank.liveThrough(21);
    await bank.overdraw(one.accountId, 1_000_00n);
    await bank.close(22);
    await bank.overdraw(one.accountId, 1_000_00n);
    await bank.close(23);
    await Promise.all([bank.work(), bank.work()]);
    expect(await one.standing()).toMatchObject({ product: 2, interest: 6_00n, daysPastDue: 2 });
    await bank.liveThrough(31);
    expect(await one.standing()).toMatchObject({ balance: -2_034_00n, daysPastDue: 10 });
    expect(await other.standing()).toMatchObject({ product: null });
  });
});

it('costs what a credit line with the same use costs, and is as far past due', async () => {
  const bank = await bankOf(
    [{ ...TERMS, rate: '17.9%', repayment: ['principal', 'interest', 'fees'] }],
    3,
  );
  const random = new Random(Number(process.env.EVENKEEL_SEED ?? 1));
  const pairs = await Array.fromAsync(Array.from({ length: 12 }), async () => ({
    one: await bank.customer(0n, 2_000_00n),
    line: await bank.lend(1n, 1, 1, 2_000_00n),
  }));
  for (const { one } of pairs) await one.spend(1n);
  for (let day = 3; day <= 30; day += 1) {
    for (const { one, line } of pairs) {
      const [roll, amount] = [random.below(12), BigInt(1 + random.below(900_00))];
      const { balance, limit } = await one.standing();
      if (roll < 4 && (await one.spend(amount)) === 'created')
        await draw(line, { id: id(), amount });
      if (roll === 4 && amount < -balance) {
        await one.payIn(amount);
        await repay(line, { id: id(), amount, paysIn: true });
      }
      if (roll === 5 && amount < limit)
        await Promise.all([one.set(amount), setLimit(line, { id: id(), limit: amount })]);
    }
    await bank.liveThrough(day);
    for (const { one, line } of day === 30 ? [] : pairs) {
      const [account, loan] = [await one.standing(), await standingOf(line)];
      expect([account.interest - account.balance, account.daysPastDue]).toEqual([
        loan.owed,
        loan.daysPastDue,
      ]);
    }
  }
  for (const { one, line } of pairs)
    expect(-(await one.standing()).balance).toBe((await standingOf(line)).owed);
});

it('applies a backdated rate to an overdraft as to a credit line', async () => {
  const bank = await bankOf([TERMS], 20);
  const [one, line] = [await bank.customer(0n, 5_000_00n), await bank.lend(1_000_00n, 1, 1)];
  await one.spend(1_000_00n);
  await bank.liveThrough(26);
  const terms = [{ ...TERMS, from: '2024-01-23', rate: '18%' }];
  await openInstitution(client, parseCharter({ ...bank.file, terms }), { backdates: true });
  expect(await repriceLoans(bank.institution)).toMatchObject({ loans: 2 });
  await bank.liveThrough(27);
  expect([(await one.standing()).balance, (await standingOf(line)).current]).toEqual([
    -997_50n,
    1_002_50n,
  ]);
});

it.each([
  ['refunds a lower', '18%', 2_50n],
  ['waives a higher', '72%', 0n],
])('%s backdated rate for a written-off overdraft', async (_, rate, balance) => {
  const bank = await bankOf([TERMS], 20);
  const one = await bank.customer(0n, 5_000_00n);
  await one.spend(1_000_00n);
  await bank.liveThrough(26);
  await writeOffOverdraft(bank.institution, { party: one.party, id: id() });
  await bank.liveThrough(27);
  const terms = [{ ...TERMS, from: '2024-01-23', rate }];
  await openInstitution(client, parseCharter({ ...bank.file, terms }), { backdates: true });
  expect(await repriceLoans(bank.institution)).toMatchObject({ loans: 1 });
  await bank.liveThrough(31);
  expect(await one.standing()).toMatchObject({ claim: 1_007_00n, balance, interest: 0n });
});

it('lists a rate that a block holds up beside the interest, and books it before a write-off', async () => {
  const bank = await bankOf([TERMS], 20);
  const { institution, ledger } = bank;
  const one = await bank.customer(0n, 5_000_00n);
  await one.spend(1_000_00n);
  const order = block({
    id: id(),
    accountId: one.accountId,
    ledger,
    sides: 'both',
    reason: 'Court',
  });
  await client.transfer(order);
  const workThrough = async (from: number, to: number) => {
    for (let day = from; day <= to; day += 1) await bank.close(day).then(() => bank.work());
  };
  await workThrough(20, 31);
  const terms = [{ ...TERMS, from: '2024-01-23', rate: '18%' }];
  await openInstitution(client, parseCharter({ ...bank.file, terms }), { backdates: true });
  await workThrough(32, 32);
  expect((await dayExceptions(institution)).refused).toHaveLength(2);
  await client.transfer(liftOf(order, { id: id() }));
  // 2 days cost 1.00 each, and 11 days 0.50.
  expect(await writeOffOverdraft(institution, { party: one.party, id: id() })).toMatchObject({
    amount: 1_007_50n,
  });
});

it('counts interest in suspense as due, also if a late runner has charged it', async () => {
  const bank = await bankOf([{ ...TERMS, nonAccrualDays: 2 }], 26);
  const one = await bank.customer(0n, 500_00n);
  await bank.overdraw(one.accountId, 1_000_00n);
  await freeze(bank, one.accountId);
  for (let day = 26; day <= 33; day += 1) await bank.close(day);
  await bank.work();
  expect(await one.standing()).toMatchObject({ balance: -1_000_00n, due: 505_00n });
});

describe("an overdraft's interest makes no instalment late", () => {
  it.each([
    ['on its due day', 33],
    ['ahead, before the interest is taken', 30],
  ])('that is paid in %s', async (_, paidOn) => {
    const bank = await bankOf([{ ...TERMS, lateFee: '15.00' }]);
    const one = await bank.customer(0n, 1_000_00n);
    const { loan } = await openInstalmentLoan(bank.institution, {
      ...INSTALMENTS,
      party: one.party,
      every: 6,
    });
    await draw(loan, { id: id(), amount: 1_000_00n });
    await one.spend(2_000_00n);
    await bank.liveThrough(paidOn - 1);
    await one.payIn(1_006_00n);
    await bank.liveThrough(36);
    expect(await readSchedule(loan)).toMatchObject({ payOff: 0n, lateCharges: 0n });
    expect((await one.standing()).due).toBeGreaterThan(0n);
  });

  it.each([
    ['nor does spending what was paid in beyond the instalment', 1_010_00n, 0n],
    ['but spending money of the instalment does', 1_006_00n, 15_00n],
  ])('%s', async (_, paidIn, lateCharges) => {
    const bank = await bankOf([{ ...TERMS, lateFee: '15.00' }]);
    const one = await bank.customer(0n, 1_000_00n);
    const { loan } = await openInstalmentLoan(bank.institution, {
      ...INSTALMENTS,
      party: one.party,
      every: 6,
    });
    await draw(loan, { id: id(), amount: 1_000_00n });
    await one.spend(2_000_00n);
    await bank.liveThrough(31);
    await one.payIn(paidIn);
    await one.spend(1_00n);
    await bank.liveThrough(36);
    expect(await readSchedule(loan)).toMatchObject({ lateCharges });
  });
});

it('lets a lender of one ledger cut, correct, report and write off there, and not in another', async () => {
  const [own, other] = [await bankOf([TERMS]), await bankOf([TERMS])];
  const lender = await clientOf('branch', ['reader', 'lender'], { ledgers: [own.ledger] });
  const ordersIn = async (bank: Bank) => {
    const { ledger } = bank;
    const { party: customer, accountId, spend } = await bank.customer(0n, 2_000_00n);
    await spend(1_000_00n);
    await bank.liveThrough(28);
    const credit = { ledger, id: id(), accountId, amount: 100_00n, valueDay: '2024-01-28' };
    const orders = [
      () => lender.bank.setOverdraft({ ledger, customer, limit: 0n }),
      () => lender.bank.creditAsOf(credit),
      () => lender.bank.listPositions({ ledger }),
      () => lender.bank.writeOffOverdraft({ ledger, customer, id: id() }),
    ];
    const outcomes = [];
    for (const order of orders)
      outcomes.push(
        await order().then(
          ({ ok }) => ok,
          ({ code }) => code,
        ),
      );
    return outcomes;
  };
  expect(await ordersIn(own)).toEqual([true, true, true, true]);
  expect(await ordersIn(other)).toEqual(Array(4).fill('permission_denied'));
});

describe('the month-end report', () => {
  it('stays as it was when accounts are closed or reopened later', async () => {
    const bank = await bankOf(undefined, 20);
    const { institution } = bank;
    const [owing, empty, closed] = [
      await bank.customer(0n, 2_000_00n),
      await bank.customer(0n, 0n),
      await bank.customer(0n, 0n),
    ];
    const { deposit } = await openDeposit(institution, {
      party: empty.party,
      number: 1,
      product: 7,
    });
    await closeAccount(institution, { party: closed.party });
    await owing.spend(1_000_00n);
    await bank.liveThrough(23);
    await owing.payIn(1_000_00n);
    await bank.liveThrough(24);
    const report = async () => {
      const positions = [];
      let page = await listPositions(institution, { day: FIRST + 24 });
      for (
        ;
        page.nextPageToken !== null;
        page = await listPositions(institution, { pageToken: page.nextPageToken })
      )
        positions.push(...page.positions);
      return { positions: [...positions, ...page.positions], totals: page.totals };
    };
    const before = await report();
    expect(before.positions).toMatchObject([
      { party: owing.party, balance: 0n, accrued: 4_00n },
      { party: empty.party, kind: 'account' },
      { party: empty.party, kind: 'deposit' },
    ]);
    await owing.payIn(4_00n);
    await closeDeposit(deposit);
    for (const { party } of [owing, empty]) await closeAccount(institution, { party });
    await openAccount(institution, { party: closed.party, reopen: true });
    await bank.liveThrough(25);
    expect(await report()).toEqual(before);
  });

  it('says that an import would put interest on an overdraft that bears none', async () => {
    const bank = await bankOf([TERMS]);
    const [free, charged] = [await bank.customer(0n, 0n), await bank.customer(0n, 1n)];
    for (const { accountId } of [free, charged]) await bank.overdraw(accountId, 1_000_00n);
    await bank.liveThrough(27);
    const { positions } = await listPositions(bank.institution);
    expect(positions.map(({ notImported }) => notImported)).toEqual([
      expect.stringContaining('without interest'),
      undefined,
    ]);
  });
});

it('lists what the work could not book until it is booked', async () => {
  const bank = await bankOf([TERMS], 29);
  const { institution, ledger } = bank;
  const [one, line] = [await bank.customer(0n, 1_000_00n), await bank.lend(1_000_00n, 1, 1)];
  await one.spend(1_000_00n);
  const lifts = [
    await freeze(bank, one.accountId),
    await freeze(bank, line.account('interestDue')),
  ];
  const listed = async (day: number) => {
    await bank.close(day);
    const runners = [institution, await Institution.load(client, institution.ledger)];
    await Promise.all(
      runners.map((by) => Array.fromAsync(workDays(by, undefined, undefined, { resumes: true }))),
    );
    const { refusedBookings } = (await clerk.bank.getInstitution({ ledger })).institution!;
    const { refused } = await dayExceptions(institution);
    expect(refusedBookings).toBe(refused.length);
    return refused.map((text) => /overdraft:|^borrower/.exec(text)![0]).sort();
  };
  expect(await listed(29)).toEqual([]);
  for (const day of [30, 31, 32]) expect(await listed(day)).toEqual(['borrower', 'overdraft:']);
  await lifts[1]!();
  expect(await listed(33)).toEqual(['overdraft:']);
  expect(await standingOf(line)).toMatchObject({ interest: 2_00n, chargedThrough: FIRST + 30 });
  await lifts[0]!();
  expect(await listed(34)).toEqual([]);
});
