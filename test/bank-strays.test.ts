import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { BorrowerCode, IdEnd, LaterBorrowerCode, siblingId } from '../bank/basics/chart.ts';
import { derivedId } from '../bank/basics/derived-id.ts';
import {
  balanceEntry,
  type ControlEntry,
  closedEntry,
  cutEntry,
  openingEntry,
  pageKey,
  termsEntry,
  timeZoneEntries,
  transferOf,
  versionEntry,
  workedEntry,
} from '../bank/control-records/entries.ts';
import {
  bookRepayment,
  chargeFee,
  chartOf,
  checkDay,
  closeDeposit,
  correct,
  depositStandingOf,
  draw,
  Institution,
  type Loan,
  loanBook,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  parseCharter,
  profitAndLoss,
  repay,
  reverseRepayment,
  TransferCode,
  type WorkedDay,
  WorkPace,
  workDays,
} from '../bank/index.ts';
import { type Account, AccountFlag, chain, formatId, id, TransferFlag } from '../client/index.ts';
import { sweepAndClose } from '../docs/recipes/close-account.ts';
import { Random } from '../ledger/testing/random.ts';
import { newBank as bankAt, FIRST, refusal, SAVINGS, startBanks, TERMS } from './bank-setup.ts';

const { client, newBank } = await startBanks();
type Bank = Awaited<ReturnType<typeof newBank>>;

const SEED = Number(BigInt(process.env.EVENKEEL_SEED ?? 1) & 0xff_ffffn);
/** 3,000.00 cost 3.00 a day, and nothing is due for 40 days. */
const PLAN = {
  number: 1,
  product: 1,
  principal: 3_000_00n,
  count: 3,
  every: 40,
  step: 'days',
} as const;

async function save({ institution, customer }: Bank, amount: bigint) {
  const { party, accountId: current } = await customer(amount);
  const { deposit } = await openDeposit(institution, { party, number: 1, product: 7, amount });
  return { deposit, current };
}

async function lendByPlan({ institution }: Bank, more: object = {}): Promise<Loan> {
  const asked = { ...PLAN, party: await client.partyIn(2), ...more };
  const { loan } = await openInstalmentLoan(institution, asked);
  await draw(loan, { id: id(), amount: asked.principal });
  return loan;
}

function forge({ ledger, controlRecords }: Institution, entry: ControlEntry) {
  return transferOf(ledger.number, controlRecords.accountId, entry, id());
}

/** Gives the account as another party would have it. */
function copyOf({ id: own, ledger, code, flags, ...data }: Account, party: bigint) {
  const { userData32, userData64, userData128 } = data;
  const copy = { id: (party << 64n) | BigInt.asUintN(64, own), ledger, code };
  return { ...copy, flags: flags & ~AccountFlag.linked, userData32, userData64, userData128 };
}

describe('a writer in a ledger that is not reserved', () => {
  it.each([0, 1, 2])(
    "changes no customer's interest by records and accounts, run %d",
    async (run) => {
      const random = new Random(3 * SEED + run);
      const bits = (count: number) =>
        BigInt.asUintN(
          count,
          [1, 2, 3, 4, 5, 6, 7, 8].reduce(
            (all) => (all << 16n) | BigInt(random.below(0x1_0000)),
            0n,
          ),
        );
      const bank = await newBank([TERMS, SAVINGS]);
      const { institution } = bank;
      const ledger = institution.ledger.number;
      const [line, byPlan] = [await bank.lend(1_000_00n), await lendByPlan(bank)];
      const { deposit } = await save(bank, 2_000_00n);
      const models = await client.lookupAccounts(
        [line, byPlan, deposit].map((one) => one.account('principal')),
      );
      const [terms] = (await institution.present()).terms;
      const strays = new Set<string>();

      const bookRecords = async (today: number) => {
        const day = FIRST + today + random.below(3) - 1;
        const entries = Array.from({ length: 1 + random.below(3) }, () =>
          random.pick<ControlEntry>([
            workedEntry(random.pick([day, 22_000])),
            closedEntry(day, random.pick([day, FIRST]), 1),
            cutEntry(day, { unit: 1, timestamp: 5n }),
            balanceEntry(day, { code: BorrowerCode.principal, balance: 7n }),
            termsEntry({ ...terms!, from: day, rate: 0 }),
            versionEntry(9),
            openingEntry(day, true),
            timeZoneEntries('Nowhere')[0]!,
            { code: TransferCode.chart, page: 0xffff_ffff, userData32: 5010, userData128: 0n },
            { code: TransferCode.yearEnd, page: 0xffff_fffe, userData32: 2023, userData128: 1n },
            {
              code: 9001 + random.below(20),
              page: random.pick([0, day]),
              userData32: day,
              userData128: bits(128),
            },
          ]),
        );
        const records = entries.map((entry) => ({
          ...forge(institution, entry),
          id: random.pick([id(), bits(40) + 1n, bits(127) + 1n]),
          ...(random.oneIn(4) && { creditAccountId: institution.own('cash'), amount: bits(8) }),
        }));
        const results = await client.createTransfers(random.oneIn(2) ? chain(records) : records);
        expect(results.filter(({ ok }) => !ok)).toEqual([]);
        for (const record of records) strays.add(formatId(record.id));
      };
      const createAccount = async () => {
        const copy = copyOf(random.pick(models), await client.partyIn(1 + random.below(2)));
        const account = {
          ...copy,
          ...random.pick([
            {},
            { flags: 0 },
            { code: 77 },
            { userData32: 99 },
            { userData128: bits(128) },
            { userData32: random.below(9), userData64: bits(64), userData128: bits(128) },
          ]),
        };
        const memo = {
          ...account,
          id: siblingId(account.id, LaterBorrowerCode.overdue),
          code: LaterBorrowerCode.overdue,
        };
        const isLoan = BigInt.asUintN(16, account.id) !== BigInt(IdEnd.deposit);
        await client.createAccounts(isLoan ? [account, memo] : [account]);
        const cash = institution.own('cash');
        for (const one of isLoan ? [account.id, memo.id] : []) await bank.pay(one, cash, 500_00n);
        if (!isLoan) await bank.pay(cash, account.id, 500_00n);
        strays.add(formatId(account.id));
      };

      const days = 33;
      for (let day = 0; day < days; day += random.pick([1, 3, 6])) {
        await bookRecords(day);
        await createAccount();
        await bank.close(day);
        await bookRecords(day);
        // A runner that starts now reads the whole set-up, and the other one follows it.
        const runner = random.oneIn(2)
          ? institution
          : await Institution.load(client, institution.ledger);
        for (const worked of await bank.work(runner)) {
          expect(worked).toMatchObject({
            loans: 2,
            totals: [{ amount: 4_00n }],
            refusals: { count: 0 },
          });
          expect(worked.deposits).toMatchObject({ count: 1 });
        }
      }
      await bank.close(days);
      await bank.work();
      const report = await profitAndLoss(await Institution.load(client, institution.ledger));
      expect(report.income.total).toBe(BigInt(days + 1) * 4_00n);
      expect((await line.balances()).interest).toBe(5_00n);
      expect(await depositStandingOf(deposit)).toMatchObject({
        balance: 2_062_00n,
        accrued: 6_19n,
      });
      expect((await chartOf(institution)).get(5010)?.class).toBe('expense');
      const check = await checkDay(institution, FIRST + days);
      expect(check).toMatchObject({ wrong: [], loans: 2, deposits: 1, isInterestBooked: true });
      expect(check.strays?.count).toBe(strays.size);
      for (const text of check.strays!.named) expect(strays).toContain(text.split(' ')[1]);
      const { bands } = await loanBook(institution);
      expect(bands.reduce((sum, { principal }) => sum + principal, 0n)).toBe(4_000_00n);

      const later = { ...TERMS, from: '2024-03-01', rate: '72%' };
      const file = parseCharter({ ...bank.file, ledger, terms: [TERMS, SAVINGS, later] });
      expect((await openInstitution(client, file)).addedTerms).toBe(1);
    },
  );

  it('is named once by the work for a record, which leaves the day without interest until then', async () => {
    const bank = await newBank();
    await bank.lend(1_000_00n);
    const record = forge(bank.institution, workedEntry(22_000));
    await client.transfer(record);
    await bank.close(1);
    expect(await checkDay(bank.institution, FIRST + 1)).toMatchObject({ isInterestBooked: false });
    const named = [
      `transfer ${formatId(record.id)} with code 9007 is not one of the bank's control records`,
    ];
    expect((await bank.work()).map(({ strays }) => strays)).toEqual([
      { count: 1, named },
      undefined,
    ]);
  });

  it('leaves new terms possible after an earlier release has counted its record', async () => {
    const { institution, file } = await newBank();
    const [terms] = (await institution.present()).terms;
    await client.transfer(forge(institution, termsEntry({ ...terms!, rate: 0 })));
    await institution.controlRecords.enter(0, 'terms after 2', [
      termsEntry({ ...terms!, from: FIRST + 9 }),
    ]);
    const more = parseCharter({ ...file, terms: [TERMS, { ...TERMS, product: 2 }] });
    expect((await openInstitution(client, more)).addedTerms).toBe(1);
  });

  it('stops nobody by a chain of accounts that lack their siblings', async () => {
    const bank = await newBank([TERMS, SAVINGS]);
    const real = [
      await bank.lend(1_000_00n),
      await lendByPlan(bank, { every: 5 }),
      (await save(bank, 1_000_00n)).deposit,
    ];
    const models = await client.lookupAccounts(real.map((one) => one.account('principal')));
    const party = await client.partyIn(1);
    const last = { id: (party << 64n) | 1n, ledger: models[0]!.ledger, code: 1 };
    await client.createAccounts(chain([...models.map((one) => copyOf(one, party)), last]));
    await bank.close(31);
    const worked = await bank.work();
    expect(worked.filter(({ refusals }) => refusals.count > 0)).toEqual([]);
    expect(worked[4]).toMatchObject({ charges: 2, strays: { count: 2 } });
    expect(worked[30]).toMatchObject({ deposits: { postings: 1 }, strays: { count: 1 } });
    expect(await checkDay(bank.institution, FIRST + 31)).toMatchObject({
      wrong: [],
      strays: { count: 3 },
    });
  });

  it('stops only the loan on which it has booked nonsense', async () => {
    const bank = await newBank();
    const [bad, good] = [
      await lendByPlan(bank, { every: 5 }),
      await lendByPlan(bank, { every: 5 }),
    ];
    const mark = bad.transfer(
      TransferCode.turn,
      bank.institution.own('granted'),
      bad.account('undrawn'),
      0n,
    );
    const derived = BigInt(bad.openedOn * 86_400_000) << 80n;
    // This is a step from the year 13453.
    await client.transfer({
      ...mark,
      id: derived + 1n,
      userData32: 1,
      userData128: 2n ** 128n - 16n + 9n,
    });
    await bank.pay(bad.account('feesDue'), bank.institution.own('cash'), 3n);
    await bank.close(4);
    const { refusals } = (await bank.work()).at(-1)!;
    expect(refusals).toMatchObject({
      count: 1,
      first: expect.stringContaining(`borrower ${bad.party}`),
    });
    expect((await good.balances()).principal).toBeLessThan(PLAN.principal);
  });

  it('books no total', async () => {
    const { institution, lend, close, work, pay } = await newBank();
    await lend(1_000_00n);
    await close(1);
    const userData128 = pageKey(institution.ledger.number, FIRST + 1);
    const fields = { code: TransferCode.total, userData32: 1, userData64: 2n ** 60n, userData128 };
    await pay(institution.own('accrued'), institution.own('interestIncome'), 0n, fields);
    expect((await profitAndLoss(institution)).isInterestBooked).toBe(false);
    await close(2);
    expect((await work()).map(({ totals }) => totals[0]!.amount)).toEqual([1_00n, 1_00n, 1_00n]);
  });

  it.each(['the work', 'closing'])(
    'leaves the interest of savings that it closes to %s',
    async (by) => {
      const bank = await newBank([SAVINGS]);
      const { deposit, current } = await save(bank, 1_000_00n);
      await bank.liveThrough(19);
      const way = { account: deposit.account('principal'), successor: current };
      await sweepAndClose(client, { ...way, ledger: bank.file.ledger, ids: [id(), id()] });
      if (by === 'the work') await bank.liveThrough(30);
      else expect(await closeDeposit(deposit)).toMatchObject({ isNew: true });
      expect(await bank.balance(current)).toBe(1_020_00n);
      await bank.liveThrough(31);
      expect(await closeDeposit(deposit)).toEqual({
        day: FIRST + 20,
        penalty: 0n,
        paidOut: 20_00n,
        isNew: false,
      });
      expect(await bank.balance(current)).toBe(1_020_00n);
    },
  );

  it.each([
    ['feesDue', 520],
    ['feesDue', TransferCode.payment],
    ['interestDue', TransferCode.payment],
    ['principal', TransferCode.payment],
  ] as const)(
    'pays %s with code %d, and a backdated repayment equals one made on time',
    async (debt, code) => {
      const bank = await newBank();
      const loans = [await bank.lend(1_000_00n), await bank.lend(1_000_00n)] as const;
      await bank.liveThrough(5);
      for (const loan of loans) {
        await chargeFee(loan, { id: id(), amount: 5_00n });
        expect(await bank.pay(loan.account('current'), loan.account(debt), 4_00n, { code })).toBe(
          'created',
        );
      }
      await bank.liveThrough(6);
      await repay(loans[0], { id: id(), amount: 100_00n });
      await bank.liveThrough(8);
      await correct(loans[1], { id: id(), kind: 'repayment', day: FIRST + 7, amount: 100_00n });
      const [timely, late] = await Promise.all(loans.map((loan) => loan.balances()));
      expect(late).toMatchObject({
        principal: timely!.principal,
        fees: timely!.fees,
        current: timely!.current,
      });
    },
  );
});

it('trusts no control record with a 64-bit id except its own', async () => {
  const { institution, lend, liveThrough } = await newBank();
  const loan = await lend(1_000_00n);
  const [terms] = (await institution.present()).terms;
  const entries = [termsEntry({ ...terms!, rate: 0 }), versionEntry(7)];
  for (const [i, entry] of entries.entries())
    await client.transfer({ ...forge(institution, entry), id: 2n ** 60n + BigInt(i) });
  await liveThrough(0);
  const fresh = await Institution.load(client, institution.ledger);
  expect((await checkDay(fresh, FIRST)).strays?.count).toBe(2);
  expect((await repay(loan, { id: id(), amount: 5_00n })).interest).toBe(1_00n);

  // The opening of one ledger in 65,536 has such an id.
  let ledger = 100_000;
  while (derivedId(0, `the opening of ledger ${ledger}`, 0) >= 2n ** 64n) ledger += 1;
  expect((await bankAt(client, ledger)).institution.firstDay).toBe(FIRST);
});

it("checks a day although a program's own account has the code of accrued interest", async () => {
  const { institution, lend, liveThrough, pay } = await newBank();
  await lend(1_000_00n);
  const own = id();
  await client.createAccounts([{ id: own, ledger: institution.ledger.number, code: 1190 }]);
  expect(await pay(own, institution.own('cash'), 5n)).toBe('created');
  await liveThrough(1);
});

it("a payment from cash with an order's code and user data is no order", async () => {
  const bank = await newBank();
  const [loan, twin] = [await bank.lend(1_000_00n), await bank.lend(1_000_00n)];
  const { repayment, backdatedDraw, backdatedRepayment, reversal } = TransferCode;
  const [cash, current] = [bank.institution.own('cash'), loan.account('current')];
  const [repaymentId, paymentId] = [id(), id()];
  await bookRepayment(loan, { id: repaymentId, amount: 100_00n });
  await bookRepayment(twin, { id: id(), amount: 100_00n });
  await bank.pay(cash, current, 0n, { code: reversal, userData128: repaymentId });
  for (const code of [repayment, backdatedRepayment, backdatedDraw]) {
    const own = code === repayment && { id: paymentId };
    await bank.pay(cash, current, 0n, {
      code,
      userData128: 850_00n,
      userData32: FIRST,
      ...own,
      flags: TransferFlag.balancingDebit,
    });
  }
  await bank.liveThrough(2);
  expect(await refusal(reverseRepayment(loan, { id: id(), repaymentId: paymentId }))).toBe(
    'repayment_unknown',
  );
  for (const one of [loan, twin])
    await correct(one, { id: id(), kind: 'repayment', day: FIRST + 1, amount: 500_00n });
  expect(await loan.balances()).toEqual(await twin.balances());
  expect(await refusal(reverseRepayment(loan, { id: id(), repaymentId }))).toBe('done');
});

describe('long work', () => {
  it('gives a backdated rate to loans that were blocked, without a further command', async () => {
    const [bank, twin] = [await newBank(), await newBank()];
    const loansOf = async (one: Bank) => [
      await one.lend(1_000_00n),
      await lendByPlan(one, { every: 3 }),
    ];
    const [loans, twins] = [await loansOf(bank), await loansOf(twin)];
    const blocks = loans.flatMap((loan) =>
      [TransferFlag.blockingDebit, TransferFlag.blockingCredit].map((flag) => ({
        ...loan.transfer(99, loan.account('interestDue'), bank.institution.own('cash'), 0n),
        flags: TransferFlag.pending | flag,
        note: { text: 'Court order' },
      })),
    );
    for (const one of [bank, twin]) {
      await one.liveThrough(3);
      const terms = [TERMS, { ...TERMS, from: '2024-01-02', rate: '72%' }];
      await openInstitution(client, parseCharter({ ...one.file, terms }), { backdates: true });
    }
    expect((await client.createTransfers(blocks)).filter(({ ok }) => !ok)).toEqual([]);
    await bank.close(6);
    for (const { refusals } of await bank.work()) expect(refusals.count).toBeGreaterThanOrEqual(2);
    const lifts = blocks.map((block) => ({
      ...block,
      id: id(),
      pendingId: block.id,
      flags: (block.flags & ~TransferFlag.pending) | TransferFlag.voidPendingTransfer,
    }));
    expect((await client.createTransfers(lifts)).filter(({ ok }) => !ok)).toEqual([]);
    await bank.liveThrough(7);
    for (const loan of loans) {
      const account = loan.account(loan.number === 0 ? 'interestDue' : 'undrawn');
      expect(
        (await client.accountTransfers(account, { code: TransferCode.repriced })).transfers,
      ).toHaveLength(1);
    }
    for (const one of [bank, twin]) await one.liveThrough(8);
    for (const line of [loans[0]!, twins[0]!]) await repay(line, { id: id(), amount: 50_00n });
    expect(await loans[0]!.balances()).toEqual(await twins[0]!.balances());
    // They are not tried for ever.
    const reading = vi.spyOn(client, 'lookupAccounts');
    await bank.close(9);
    await bank.work();
    const asked = reading.mock.calls.flatMap(([ids]) => ids);
    reading.mockRestore();
    expect(asked).not.toContain(loans[0]!.account('principal'));
  });

  it('gets through a day that no call finishes, with the result of one that does', async () => {
    const [cut, whole] = [await newBank([TERMS, SAVINGS]), await newBank([TERMS, SAVINGS])];
    const fill = async (bank: Bank) => {
      const { party, accountId } = await bank.customer(0n, 2);
      const some = (count: number, make: (i: number) => Promise<unknown>) =>
        Promise.all(Array.from({ length: count }, (_, i) => make(i)));
      // The loan with the higher number is read first, and the money is enough for one instalment only.
      const second = await lendByPlan(bank, { party, number: 2, every: 31 });
      await some(150, () => lendByPlan(bank, { every: 31 }));
      const first = await lendByPlan(bank, { party, every: 31 });
      await bank.pay(accountId, bank.institution.own('cash'), 5_000_00n);
      await some(300, (i) => bank.lend(1_000_00n + BigInt(i), 1 + (i % 2), 1));
      await some(140, (i) => save(bank, 700_00n + BigInt(i)));
      await bank.close(29);
      await bank.institution.controlRecords.enter(FIRST + 29, 'the work', [
        workedEntry(FIRST + 29),
      ]);
      await bank.close(30);
      return [first, second];
    };
    const [loans, twins] = [await fill(cut), await fill(whole)];
    const [expected] = await whole.work();

    // Each call is a new server's, and ends when it has noted its progress once.
    const pace = new WorkPace();
    pace.reads.wait = () => sleep(110);
    const results: WorkedDay[] = [];
    let calls = 0;
    for (; results.length === 0 && calls < 50; calls += 1) {
      const institution = await Institution.load(client, cut.institution.ledger);
      const enter = institution.controlRecords.enter.bind(institution.controlRecords);
      const deadline = new Error('the deadline');
      institution.controlRecords.enter = async (day, name, entries) => {
        const booked = await enter(day, name, entries);
        if (entries[0]!.code === TransferCode.progress) throw deadline;
        return booked;
      };
      try {
        for await (const worked of workDays(institution, undefined, pace, { resumes: true }))
          results.push(worked);
      } catch (error) {
        if (error !== deadline) throw error;
      }
    }
    expect(calls).toBeGreaterThan(8);
    const { loans: count, totals, deposits } = expected!;
    expect(results).toMatchObject([
      { loans: count, totals, deposits: { count: 140, totals: deposits!.totals } },
    ]);
    const balancesOf = (some: Loan[]) => Promise.all(some.map((loan) => loan.balances()));
    expect(await balancesOf(loans)).toEqual(await balancesOf(twins));
    const closingOf = async (bank: Bank) => (await bank.close(31))[0]!.closed.balances;
    expect(await closingOf(cut)).toEqual(await closingOf(whole));
  });
});
