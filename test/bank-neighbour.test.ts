// A careless writer works beside a bank whose ledger is reserved. What a customer owes and earns must
// depend only on the money that moved. So a twin bank gets the same orders and the same payments, with
// one plain code and no user data, and the two must agree in all that a customer or an auditor sees.

import { expect, it } from 'vitest';
import { hasDerivedForm, siblingId } from '../bank/basics/chart.ts';
import { derivedId } from '../bank/basics/derived-id.ts';
import {
  balanceSheet,
  Deposit,
  depositStandingOf,
  formatDay,
  Loan,
  readStatement,
  standingOf,
  TransferCode,
} from '../bank/index.ts';
import { id, type NewTransfer, TransferFlag } from '../client/index.ts';
import { Random } from '../ledger/testing/random.ts';
import { Bank, BankStatus, CorrectionKind } from '../proto/evenkeel/v1/bank_pb.ts';
import { startGuarded } from './bank-guarded.ts';
import { CODES, FIRST, newBank, refusal, SAVINGS, TERMS } from './bank-setup.ts';

const SEED = Number(process.env.EVENKEEL_SEED ?? 1);
const RUNS = process.env.EVENKEEL_EXHAUSTIVE ? 8 : 1;
/** January has passed, so that savings are posted and two instalments are due. */
const DAYS = 33;
const REQUESTS_A_DAY = 40;
const { linked, pending, postPendingTransfer, voidPendingTransfer } = TransferFlag;
const { balancingDebit, balancingCredit, closingDebit, closingCredit } = TransferFlag;
/** The manual lists these codes, with which a writer can copy a transfer of the bank's. */
const COPIED_CODES = [4, 9, 10, 15, 104, 109, 110, 115, 7, 16, 19, 23, 28, 30, 31];
const ALL_CODES = Object.values(TransferCode).flatMap((code) => [code, code + 100]);

const { cluster, root, clientOf, callsOf } = await startGuarded();
const runner = await clientOf('runner', ['operator', 'reader', 'writer', 'lender']);
const PARTIES = [await runner.partyIn(1), await runner.partyIn(2)];
let ledgers = 10_000;

/** Each customer has a credit line, an instalment loan, savings and a term deposit. */
async function openBank() {
  const ledger = ++ledgers;
  const bank = await newBank(runner, ledger, { terms: [TERMS, SAVINGS] });
  const { institution } = bank;
  await root.reserveLedger({ ledger });
  await cluster.grant(`cert:clerk-${ledger}`, 'lender', { ledgers: [ledger] });
  const clerk = await cluster.as(`cert:clerk-${ledger}`);
  const ordered: string[] = [];
  const order = async (name: keyof typeof Bank.method, fields: object) => {
    const method = Bank.method[name] as typeof Bank.method.repay;
    ordered.push(`Bank/${method.name}`);
    const { message: _, ...answer } = await clerk.call(method, { ledger, ...fields });
    return answer;
  };
  const must = async (name: keyof typeof Bank.method, fields: object) =>
    expect((await order(name, fields)).status).toBe(BankStatus.CREATED);
  const customers = [];
  for (const party of PARTIES) {
    const [borrower, customer] = [`${party}`, `${party}`];
    const schedule = { principal: '90000', count: 4, every: '14d' };
    await must('openLoan', { borrower, product: 1, limit: '500000', dueDay: 10 });
    await must('openLoan', { borrower, loan: 1, product: 1, schedule });
    await must('draw', { borrower, id: `${id()}`, amount: '300000' });
    await must('draw', { borrower, loan: 1, id: `${id()}`, amount: '90000' });
    await must('openDeposit', { customer, deposit: 1, product: 7, amount: '100000' });
    const until = formatDay(FIRST + 20);
    await must('openDeposit', { customer, deposit: 2, product: 7, amount: '50000', until });
    const loans = [await Loan.load(institution, party), await Loan.load(institution, party, 1)];
    const deposits = await Deposit.allOf(institution, party);
    customers.push({ party, loans, deposits, current: loans[0]!.account('current') });
  }
  const outside = id();
  await runner.createAccounts([{ id: outside, ledger, code: 2500 }]);
  const open = [
    outside,
    ...(['cash', 'interestIncome', 'feeIncome', 'losses', 'recoveries'] as const).map((one) =>
      institution.own(one),
    ),
    institution.coded('expense', CODES.expense),
    institution.coded('tax', CODES.tax),
    ...customers.flatMap(({ current, deposits }) => [
      current,
      ...deposits.map((one) => one.account('principal')),
    ]),
  ];
  const all = await Array.fromAsync(runner.queryAccounts({ ledger }));
  const reserved = all.map((one) => one.id).filter((one) => !open.includes(one));
  return { ...bank, ledger, order, ordered, customers, open, reserved };
}

type TestBank = Awaited<ReturnType<typeof openBank>>;

/** Gives all that customers and auditors see, without ids and times. */
async function viewOf({ institution, customers }: TestBank) {
  const views = customers.map(async ({ loans, deposits, current }) => {
    const statements = [current, ...deposits.map((one) => one.account('principal'))].map(
      async (accountId) => {
        const { lines } = await readStatement(institution, {
          accountId,
          from: FIRST,
          limit: 5_000,
        });
        return lines.map(({ bookingDay, valueDay, amount, balance, description }) =>
          [bookingDay, valueDay, amount, balance, description].join(' '),
        );
      },
    );
    const standings = (await Promise.all(loans.map((one) => standingOf(one)))).map(
      ({ schedule, ...standing }) => ({ ...standing, instalments: schedule?.instalments }),
    );
    return {
      standings,
      deposits: await Promise.all(deposits.map(depositStandingOf)),
      statements: await Promise.all(statements),
    };
  });
  const sheet = await balanceSheet(institution, (await institution.today()) - 1);
  return { customers: await Promise.all(views), sheet };
}

it.each(Array.from({ length: RUNS }, (_, run) => SEED + run))(
  'a careless writer changes only the balances that it pays on (seed %i)',
  async (seed) => {
    const random = new Random(seed);
    const [busy, twin] = [await openBank(), await openBank()];
    const name = `neighbour-${seed}`;
    const neighbour = await clientOf(name, ['reader', 'writer']);
    const { ledger } = busy;
    const depositIds = busy.customers.flatMap(({ deposits }) =>
      deposits.map((one) => one.account('principal')),
    );
    const inTwin = (account: bigint) => twin.open[busy.open.indexOf(account)]!;
    const repayments: { borrower: string; ids: bigint[] }[] = [];
    const holds: { ids: bigint[]; closes: boolean }[] = [];
    const counts = { booked: 0, denied: 0, copies: 0 };

    /** Gives an id that the bank will want today or soon. */
    const banksId = (day: number) => {
      const { loans, deposits } = random.pick(busy.customers);
      const [loan, deposit] = [random.pick(loans), random.pick(deposits)];
      const [from, what] = random.pick<[number, string]>([
        [FIRST, `turn ${random.below(12)} of account ${loan.account('undrawn')}`],
        [FIRST + random.below(day + 1), `the charge of account ${loan.account('principal')}`],
        [FIRST, `the posting of account ${deposit.account('interestDue')}`],
        [FIRST + DAYS, `the closing of account ${deposit.account('principal')}`],
      ]);
      return derivedId(from, what, 0);
    };
    const usedIds = new Set<bigint>();
    /** A hold that may share its id with one of the bank's transfers is ended by naming its accounts. */
    const accountsOfHolds = new Map<bigint, Partial<NewTransfer>>();
    const drawTransfer = (day: number): NewTransfer => {
      const account = () => random.pick(random.oneIn(12) ? busy.reserved : busy.open);
      const { current } = random.pick(busy.customers);
      const cash = busy.institution.own('cash');
      // The bank's own transfers between open accounts are on these pairs.
      const [debitAccountId, creditAccountId] = random.pick([
        [account(), account()],
        [account(), account()],
        [cash, current],
        [current, random.pick([cash, ...depositIds])],
        [random.pick(depositIds), current],
      ]);
      const amount = BigInt(random.pick([0, 1, 1_00, random.below(50_00)]));
      const wanted = random.oneIn(10) ? banksId(day) : id();
      const own = usedIds.has(wanted) ? id() : wanted;
      usedIds.add(own);
      return {
        id: own,
        debitAccountId: debitAccountId!,
        creditAccountId: creditAccountId!,
        amount,
        ledger,
        code: random.pick(random.oneIn(2) ? COPIED_CODES : ALL_CODES),
        flags: random.weighted([
          [20, 0],
          [3, pending],
          [1, balancingDebit],
          [1, balancingCredit],
          [1, pending | random.pick([closingDebit, closingCredit])],
        ]),
        userData128: random.pick([0n, amount, id(), repayments.at(-1)?.ids[0] ?? 0n]),
        userData64: random.pick([0n, 1n, 2n, (BigInt(ledger) << 32n) | BigInt(FIRST + day)]),
        userData32: random.pick([0, 1, FIRST + day, FIRST + random.below(day + 1)]),
      };
    };
    const pay = async (day: number) => {
      const length = random.pick([1, 1, 2, 3]);
      const chain = Array.from({ length }, (_, i) => {
        const one = drawTransfer(day);
        return { ...one, flags: one.flags! | (i < length - 1 ? linked : 0) };
      });
      const isForbidden = chain.some(
        ({ debitAccountId: debit, creditAccountId: credit, flags }) =>
          [debit, credit].some((one) => busy.reserved.includes(one)) ||
          (flags & closingDebit && depositIds.includes(debit)) ||
          (flags & closingCredit && depositIds.includes(credit)),
      );
      const results = await neighbour.createTransfers(chain).catch((error) => {
        expect(error.code).toBe('permission_denied');
        return null;
      });
      if (results === null) {
        counts[isForbidden ? 'denied' : 'copies'] += 1;
        expect(isForbidden || chain.some(({ code }) => COPIED_CODES.includes(code))).toBe(true);
        return;
      }
      expect(isForbidden).toBe(false);
      // The bank may have used an id first.
      if (results.some(({ status }) => /^exists|^id_/.test(status))) return;
      const plain = chain.map(({ debitAccountId, creditAccountId, amount, flags }) => ({
        id: id(),
        debitAccountId: inTwin(debitAccountId),
        creditAccountId: inTwin(creditAccountId),
        amount,
        ledger: twin.ledger,
        code: 700,
        flags,
      }));
      const statuses = (await neighbour.createTransfers(plain)).map(({ status }) => status);
      expect(results.map(({ status }) => status)).toEqual(statuses);
      if (!results[0]!.ok) return;
      counts.booked += length;
      for (const [i, { id: own, flags }] of chain.entries()) {
        const closes = (flags & (closingDebit | closingCredit)) !== 0;
        const { debitAccountId, creditAccountId } = chain[i]!;
        if (hasDerivedForm(own)) accountsOfHolds.set(own, { debitAccountId, creditAccountId });
        if (flags & pending) holds.push({ ids: [own, plain[i]!.id], closes });
      }
    };
    const resolve = (pendingId: bigint, flags: number) =>
      neighbour.transfer({
        id: id(),
        pendingId,
        flags,
        amount: 0n,
        ...accountsOfHolds.get(pendingId),
      } as NewTransfer);
    const endHolds = async () => {
      // A closed account would refuse a post, and keep that hold.
      holds.sort((a, b) => Number(b.closes) - Number(a.closes));
      for (const { ids, closes } of holds.splice(0)) {
        const flags = closes || random.oneIn(2) ? voidPendingTransfer : postPendingTransfer;
        const [one, other] = [await resolve(ids[0]!, flags), await resolve(ids[1]!, flags)];
        expect(one.status).toBe(other.status);
        if (!one.ok) for (const hold of ids) await resolve(hold, voidPendingTransfer);
      }
    };
    const trespass = async () => {
      for await (const hold of neighbour.queryTransfers({ ledger, code: TransferCode.lock }))
        if (hold.pendingState === 'pending')
          expect(await refusal(resolve(hold.id, voidPendingTransfer))).toBe('permission_denied');
      const like = random.pick([...busy.reserved, ...depositIds]);
      const stray = random.pick([like + (1n << 64n), siblingId(like, 9011), like + (5n << 32n)]);
      const account = { id: stray, ledger, code: random.pick([1110, CODES.deposit, 9901]) };
      // One that is not of this ledger's form may be created, and must do no harm.
      await refusal(neighbour.createAccounts([{ ...account, userData32: random.pick([1, 7]) }]));
    };
    const both = async (what: keyof typeof Bank.method, fieldsOf: (i: number) => object) => {
      const answer = await busy.order(what, fieldsOf(0));
      expect(answer).toEqual(await twin.order(what, fieldsOf(1)));
      return answer.status === BankStatus.CREATED;
    };
    const serve = async (day: number) => {
      const borrower = `${random.pick(PARTIES)}`;
      const ids = [id(), id()];
      const asked = { borrower, amount: `${1 + random.below(80_00)}`, payIn: random.oneIn(2) };
      const kind = random.pick(['repay', 'repay', 'instalment', 'correct', 'reverse'] as const);
      const withId = (fields: object) => (i: number) => ({ ...fields, id: `${ids[i]}` });
      if (kind === 'instalment') await both('repay', withId({ ...asked, loan: 1 }));
      else if (kind === 'correct') {
        const backdated = {
          kind: CorrectionKind.REPAYMENT,
          day: formatDay(FIRST + random.below(day + 1)),
        };
        await both('correct', withId({ ...asked, ...backdated }));
      } else if (kind === 'reverse' && repayments.length > 0) {
        const bounced = repayments.splice(random.below(repayments.length), 1)[0]!;
        const fields = { borrower: bounced.borrower };
        await both('reverseRepayment', (i) =>
          withId({ ...fields, repaymentId: `${bounced.ids[i]}` })(i),
        );
      } else if (await both('repay', withId(asked))) repayments.push({ borrower, ids });
    };

    /** At 36% a day earns a thousandth of the balance. */
    const thousandths = PARTIES.map(() => 0n);
    for (let day = 0; day < DAYS; day += 1) {
      for (let i = 0; i < REQUESTS_A_DAY; i += 1) {
        await pay(day);
        if (i % 10 === 9) await endHolds();
        if (i % 20 === 5) await serve(day);
      }
      await trespass();
      for (const [i, { deposits }] of busy.customers.entries())
        if (day < 31) thousandths[i]! += await busy.balance(deposits[0]!.account('principal'));
      for (const bank of [busy, twin]) {
        await bank.close(day);
        await bank.work();
      }
    }
    for (const party of PARTIES) {
      const closed = await Promise.all(
        [busy, twin].map(({ order }) =>
          order('closeDeposit', { customer: `${party}`, deposit: 1 }),
        ),
      );
      expect(closed.map(({ status }) => status)).toEqual([BankStatus.CREATED, BankStatus.CREATED]);
    }

    const view = await viewOf(busy);
    expect(view).toEqual(await viewOf(twin));
    for (const [i, { deposits }] of view.customers.entries()) {
      const error = deposits[0]!.postings[0]!.gross * 1_000n - thousandths[i]!;
      expect(error >= -500n && error <= 500n, `January's interest is off by ${error}`).toBe(true);
    }
    expect(await busy.wrong()).toEqual([]);
    expect(await callsOf(name)).toEqual([]);
    const logged = (await callsOf(`clerk-${ledger}`)).filter(({ detail }) =>
      detail.startsWith('{'),
    );
    expect(logged.map(({ call }) => call)).toEqual(busy.ordered);
    expect(counts.booked).toBeGreaterThan(500);
    expect(counts.denied).toBeGreaterThan(50);
    expect(counts.copies).toBeLessThan(counts.booked / 10);

    // Nothing that the bank has booked can be booked again by the writer.
    const rows = await Array.fromAsync(runner.queryTransfers({ ledger }));
    const banks = rows.filter((row) => !usedIds.has(row.id) && row.pendingId === 0n);
    const kinds = Map.groupBy(banks, (row) => [row.code, row.debitAccountId, row.flags].join());
    for (const [row] of kinds.values()) {
      const {
        debitAccountId,
        creditAccountId,
        amount,
        code,
        flags,
        userData128,
        userData64,
        userData32,
      } = row!;
      const fields = {
        debitAccountId,
        creditAccountId,
        amount,
        code,
        userData128,
        userData64,
        userData32,
      };
      const copy = { ...fields, id: id(), ledger, flags: flags & ~TransferFlag.noted };
      expect(await refusal(neighbour.createTransfers([copy])), `code ${code}`).toBe(
        'permission_denied',
      );
    }
  },
);
