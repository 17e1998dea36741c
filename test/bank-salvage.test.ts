import { cpSync, renameSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { derivedId } from '../bank/basics/derived-id.ts';
import {
  bookCorrection,
  bookDraw,
  bookRepayment,
  claimName,
  closeDeposit,
  Deposit,
  depositStandingOf,
  type Institution,
  importDeposit,
  Loan,
  LoanImport,
  openDeposit,
  openInstalmentLoan,
  openInstitution,
  overdraftOf,
  parseCharter,
  repriceLoans,
  reverseRepayment,
  setLimit,
  setOverdraft,
  standingOf,
  TransferCode,
  writeOff,
} from '../bank/index.ts';
import { block, blockAccount, EvenkeelClient, id, liftOf } from '../client/index.ts';
import { until } from '../live/until.ts';
import { GuardedCluster } from '../server/api/access/testing/cluster.ts';
import { StoppedFolder } from '../tools/promote/stopped-folder.ts';
import { loadDiverged } from '../tools/salvage/fork.ts';
import { loadOldCluster } from '../tools/salvage/old-cluster.ts';
import { diskOf } from '../tools/salvage/old-folders.ts';
import { salvage } from '../tools/salvage/salvage.ts';
import { lineFields } from '../tools/salvage/text.ts';
import { needsPerson, type SalvageLine } from '../tools/salvage/verdict.ts';
import { toJson } from '../tools/terminal/show.ts';
import { chargesOf, FIRST, newBank, SAVINGS, TERMS } from './bank-setup.ts';

const LEDGER = 7_001;
const SETTINGS = { administrators: [] };
const NOTE = { partyName: 'Erika Mustermann' };

/**
 * Starts a bank whose server later returns to a copy of its data folder. That server plays the
 * successor cluster, and the original folder the old disk.
 */
async function startBank(terms: object[] = [TERMS]) {
  const cluster = await GuardedCluster.start(1, SETTINGS);
  const client = new EvenkeelClient({ addresses: cluster.addresses });
  onTestFinished(async () => {
    client.close();
    await cluster.remove();
  });
  await until('the newest rules', 60_000, async () => {
    const { units, ruleVersion } = await client.topology();
    return units.every((unit) => unit.ruleVersion === ruleVersion);
  });
  const [data, kept, old] = [cluster.path('data-1'), cluster.path('kept'), cluster.path('old')];
  const whileStopped = async (change: () => void) => {
    await cluster.stop(1);
    change();
    await cluster.start(1, SETTINGS);
    await cluster.ready();
  };
  let bank = await newBank(client, LEDGER, { terms });
  return {
    client,
    lend: bank.lend,
    customer: bank.customer,
    balance: bank.balance,
    current: () => bank.institution,
    file: bank.file,
    institution: bank.institution,
    /** The bank keeps what it has read, so each cluster needs its own. */
    reload: (loan: Loan) => Loan.load(bank.institution, loan.party, loan.number),
    wrong: () => bank.wrong(),
    async endDay(day: number) {
      await bank.close(day);
      await bank.work();
    },
    async lose(work: () => Promise<unknown>) {
      await whileStopped(() => cpSync(data, kept, { recursive: true }));
      await work();
      await whileStopped(() => {
        renameSync(data, old);
        renameSync(kept, data);
      });
      bank = await newBank(client, LEDGER, { terms });
    },
    /** With `isDiverged` there is no report, and salvage must find the fork. */
    async salvage(isDiverged = false): Promise<SalvageLine[]> {
      const folder = StoppedFolder.open(old);
      const unit = { index: 0, lastRowTimestamp: 0n, accounts: 0, logEnd: { index: 0, term: 0 } };
      const pause = () => Promise.resolve();
      try {
        const report = { survivor: 2, resendFrom: 0n, units: [unit, unit] };
        const former = await (isDiverged
          ? loadDiverged([diskOf(folder)], client, pause)
          : loadOldCluster([diskOf(folder)], report, pause));
        return await Array.fromAsync(salvage(former, client, true, pause));
      } finally {
        folder.close();
      }
    },
  };
}

async function lendInInstalments(institution: Institution): Promise<Loan> {
  const party = await institution.client.partyIn(2);
  const asked = { party, number: 1, product: 1, principal: 900_00n, count: 3, every: 1 };
  const { loan } = await openInstalmentLoan(institution, { ...asked, step: 'days' });
  await bookDraw(loan, { id: id(), amount: 900_00n });
  return loan;
}

const undone = (lines: readonly SalvageLine[]) =>
  lines.filter((line) => line.state === 'missing' || needsPerson(line));

it('finds nothing missing of orders and names that were sent again', async () => {
  const bank = await startBank();
  const loans = [await bank.lend(1_000_00n), await lendInInstalments(bank.institution)];
  const orders = async () => {
    for (const [i, loan] of (await Promise.all(loans.map(bank.reload))).entries()) {
      const first = BigInt(100 * (i + 1));
      if (i === 0) await bookDraw(loan, { id: first, amount: 5_00n, note: NOTE });
      if (i === 0) await setLimit(loan, { id: first + 1n, limit: 4_000_00n });
      await bookRepayment(loan, { id: first + 2n, amount: 30_00n, paysIn: true, note: NOTE });
      await reverseRepayment(loan, { id: first + 3n, repaymentId: first + 2n });
      await bookCorrection(loan, { id: first + 4n, kind: 'repayment', amount: 1_00n, day: FIRST });
      await writeOff(loan, { id: first + 5n });
      await bookRepayment(loan, { id: first + 6n, amount: 2_00n });
      await claimName(bank.client, { name: `ACCOUNT${i}`, accountId: loan.account('current') });
    }
  };
  await bank.lose(orders);
  await orders();
  const lines = await bank.salvage();
  expect(undone(lines)).toEqual([]);
  expect(lines.filter(({ state }) => state === 'replaced').length).toBeGreaterThan(10);
});

it.each([false, true])(
  'books no order that was worked out from another state of its loan (diverged: %s)',
  async (isDiverged) => {
    const bank = await startBank();
    const [changed, same] = [await bank.lend(1_000_00n), await bank.lend(1_000_00n)];
    const repay = async (loan: Loan, id: bigint) =>
      bookRepayment(await bank.reload(loan), { id, amount: 100_00n });
    await bank.lose(async () => {
      for (const id of [1n, 2n]) await repay(changed, id);
      for (const id of [3n, 4n]) await repay(same, id);
    });
    await repay(changed, 2n);
    await repay(same, 3n);
    const lines = await bank.salvage(isDiverged);
    expect(lines.filter(needsPerson)[0]).toMatchObject({
      event: { id: 1n },
      notSent: 'loan_changed',
    });
    expect(await changed.balances()).toMatchObject({ principal: 900_00n });
    expect(await same.balances()).toMatchObject({ principal: 800_00n });
    await repay(changed, 1n);
    expect(undone(await bank.salvage(isDiverged))).toEqual([]);
    expect(await changed.balances()).toMatchObject({ principal: 800_00n });
  },
);

it("leaves lost days to the successor's own close, which charges and collects once", async () => {
  const bank = await startBank();
  const [line, loan] = [
    await bank.lend(1_000_00n, 1, 2),
    await lendInInstalments(bank.institution),
  ];
  await bank.lose(async () => {
    await bookDraw(line, { id: 1n, amount: 1_000_00n });
    for (const day of [0, 1]) await bank.endDay(day);
    await bookRepayment(line, { id: 2n, amount: 100_00n });
    // This has the code of a charge, and is another program's.
    const income = bank.institution.own('feeIncome');
    const sides = { debitAccountId: line.account('interestDue'), creditAccountId: income };
    await bank.client.transfer({
      ...sides,
      id: id(),
      amount: 0n,
      ledger: LEDGER,
      code: TransferCode.charge,
    });
  });
  const early = (await bank.salvage()).filter(needsPerson);
  expect(new Set(early.map(({ notSent }) => notSent))).toEqual(new Set(['day_not_closed']));
  for (const day of [0, 1]) await bank.endDay(day);
  const collected = await loan.balances();
  expect(collected.principal).toBeLessThan(400_00n);

  expect((await bank.salvage()).filter(needsPerson)).toEqual([]);
  expect(await loan.balances()).toEqual(collected);
  expect(await chargesOf(line)).toEqual([0n, 2_00n, 2_00n]);
  expect(await line.balances()).toMatchObject({ principal: 1_904_00n });
  expect(await bank.wrong()).toEqual([]);
});

it('does not charge a day again that the successor has charged under another id', async () => {
  const bank = await startBank();
  const { client } = bank;
  const loan = await bank.lend(1_000_00n);
  await bank.endDay(0);
  const repay = async (loan: Loan, id: bigint) =>
    bookRepayment(await bank.reload(loan), { id, amount: 100_00n });
  await bank.lose(async () => {
    // A refusal makes the charge's first derived id fail, so the charge gets the second.
    const firstId = derivedId(FIRST, `the charge of account ${loan.account('principal')}`, 0);
    const refused = { debitAccountId: loan.account('interestDue'), creditAccountId: 99n };
    await client.transfer({ ...refused, id: firstId, amount: 1n, ledger: LEDGER, code: 1 });
    await repay(loan, 1n);
  });
  await repay(loan, 1n);
  expect(undone(await bank.salvage())).toEqual([]);
  expect(await chargesOf(loan)).toEqual([1_00n]);
});

it("does not use up a payment's id while any block would refuse it", async () => {
  const bank = await startBank();
  const { client } = bank;
  const account = (id: bigint) => ({ id, ledger: LEDGER, code: 1 });
  await client.createAccounts([account(1n), account(2n), blockAccount(LEDGER)]);
  const blockOf = (id: bigint) =>
    block({ id, accountId: 1n, ledger: LEDGER, sides: 'debits', reason: 'Court order' });
  await client.transfer(blockOf(10n));
  await bank.lose(async () => {
    await client.transfer(liftOf(blockOf(10n), { id: 11n }));
    await client.transfer({ ...account(12n), debitAccountId: 1n, creditAccountId: 2n, amount: 5n });
  });
  await client.transfer(blockOf(13n));
  expect(undone(await bank.salvage())).toMatchObject([
    { event: { id: 11n }, outcome: 'booked' },
    { event: { id: 12n }, notSent: 'account_blocked' },
  ]);
  await client.transfer(liftOf(blockOf(13n), { id: 14n }));
  expect(undone(await bank.salvage())).toMatchObject([{ event: { id: 12n }, outcome: 'booked' }]);
});

it('neither books nor prints a note that either cluster has erased', async () => {
  const bank = await startBank();
  const { client } = bank;
  const loans = await Promise.all([1, 2, 3].map(() => bank.lend(1_000_00n)));
  const repay = async (i: number) =>
    bookRepayment(await bank.reload(loans[i]!), {
      id: BigInt(1 + i),
      amount: 100_00n,
      paysIn: true,
      note: NOTE,
    });
  const notedOf = async (i: number) => {
    const rows = client.statement(loans[i]!.account('current'), { notes: true });
    return (await Array.fromAsync(rows)).filter(({ note }) => note?.partyName !== undefined);
  };
  await bank.lose(async () => {
    for (const i of [0, 1, 2]) await repay(i);
    for (const i of [0, 1]) await client.eraseNotes([(await notedOf(i)).at(-1)!.id]);
  });
  for (const i of [1, 2]) await repay(i);
  await client.eraseNotes((await notedOf(2)).map((row) => row.id));
  const lines = await bank.salvage();
  expect(lines.filter(needsPerson)).toEqual([]);
  expect(await Promise.all([0, 1, 2].map(notedOf))).toEqual([[], [], []]);
  expect(toJson(lines.map(lineFields))).not.toContain(NOTE.partyName);
});

it('pays no interest twice, and leaves the closing of a deposit to be asked for again', async () => {
  const bank = await startBank([{ ...SAVINGS, tax: '25%' }]);
  const { party, accountId } = await bank.customer(9_000_00n, 2);
  const asked = { party, product: SAVINGS.product, amount: 1_000_00n };
  const open = (number: number, maturity?: number) =>
    openDeposit(bank.current(), { ...asked, number, maturity });
  const close = async () =>
    closeDeposit(await Deposit.load(bank.current(), party, 3), { penalty: 5_00n });
  await Promise.all([open(1), open(2, FIRST + 31), open(3, FIRST + 90)]);
  await bank.endDay(29);
  const lost = async () => {
    await bank.endDay(30);
    await close();
    await open(4, FIRST + 90);
  };
  await bank.lose(lost);
  await bank.endDay(30);
  const before = await bank.balance(accountId);
  expect(before).toBe(6_000_00n + 1_023_25n);
  expect(undone(await bank.salvage()).length).toBeGreaterThan(0);
  // The opening is booked. The closing was worked out from a day that the successor closed itself.
  expect(await bank.balance(accountId)).toBe(before - 1_000_00n);

  await close();
  await open(4, FIRST + 90);
  expect(undone(await bank.salvage())).toEqual([]);
  expect(await bank.balance(accountId)).toBe(before + 1_018_25n - 1_000_00n);
  const standings = await Promise.all(
    (await Deposit.allOf(bank.current(), party)).map(depositStandingOf),
  );
  expect(standings.map(({ postings }) => postings.length)).toEqual([1, 1, 1, 0]);
  await bank.endDay(31);
  expect(await bank.wrong()).toEqual([]);
});

it("has a lost overdraft limit and its day's interest once", async () => {
  const bank = await startBank();
  const { party, accountId } = await bank.customer(0n, 2);
  const set = (limit: bigint) => setOverdraft(bank.current(), { party, limit });
  await set(1_000_00n);
  const way = { debitAccountId: accountId, creditAccountId: bank.institution.own('cash') };
  await bank.client.transfer({ id: id(), ...way, amount: 1_000_00n, ledger: LEDGER, code: 99 });
  await bank.lose(() => set(2_000_00n).then(() => bank.endDay(0)));
  await set(2_000_00n);
  await bank.client.transfer({ id: id(), ...way, amount: 1_000_00n, ledger: LEDGER, code: 99 });
  await bank.salvage();
  await bank.endDay(0);
  expect(await overdraftOf(bank.current(), party)).toMatchObject({
    limit: 2_000_00n,
    interest: 2_00n,
  });
  expect(await bank.wrong()).toEqual([]);
});

it.each([true, false])('has a lost renewal and import once (repeated: %s)', async (isRepeated) => {
  const bank = await startBank([SAVINGS]);
  const { party, accountId } = await bank.customer(1_000_00n, 2);
  const term = { party, product: SAVINGS.product, amount: 1_000_00n, maturity: FIRST + 2 };
  await openDeposit(bank.current(), { ...term, number: 1, renew: 'principal' });
  const running = { ...term, number: 2, start: FIRST - 9, maturity: FIRST + 4, fixedRate: 360_000 };
  const bring = () =>
    importDeposit(
      bank.current(),
      { ...running, accrued: 11_00n, asOf: FIRST + 2 },
      { against: 1010 },
    );
  await bank.endDay(0);
  await bank.lose(() => bank.endDay(1).then(bring));
  await bank.endDay(1);
  if (isRepeated) await bring();
  await bank.salvage();
  await bring();
  for (const day of [2, 3]) await bank.endDay(day);
  expect(await bank.balance(accountId)).toBe(4_00n + 1_013_00n);
  expect(await bank.wrong()).toEqual([]);
});

it.each([true, false])(
  'has a lost import and backdated rate once (repeated: %s)',
  async (isRepeated) => {
    const bank = await startBank();
    const loan = await lendInInstalments(bank.institution);
    await bank.endDay(0);
    const charter = parseCharter({ ...bank.file, terms: [{ ...TERMS, rate: '72%' }] });
    const open = async () =>
      (await openInstitution(bank.client, charter, { backdates: true })).institution;
    const orders = async () => {
      const institution = await open();
      await repriceLoans(institution);
      const running = { party: 77n, number: 1, product: 1, every: 9, step: 'days' } as const;
      const importing = await LoanImport.against(institution, 1010);
      await importing.book([{ ...running, principal: 1_000_00n, nextDue: FIRST + 10, count: 3 }]);
    };
    await bank.lose(orders);
    if (isRepeated) await orders();
    expect((await bank.salvage()).filter(needsPerson).map(lineFields)).toEqual([]);
    const institution = await open();
    const owed = async (party: bigint) =>
      (await standingOf(await Loan.load(institution, party, 1))).owed;
    expect([await owed(loan.party), await owed(77n)]).toEqual([601_20n, 1_000_00n]);
  },
);
