import { afterEach, expect, test, vi } from 'vitest';
import { footprintOf, Loan } from '../../bank/index.ts';
import { enterVersion } from '../../bank/institution/version.ts';
import { EvenkeelClient, id } from '../../client/index.ts';
import { errorText } from '../../cmd/exit-with.ts';
import { createProgram } from '../../cmd/program.ts';
import { until } from '../../live/until.ts';
import { Bank, BankStatus } from '../../proto/evenkeel/v1/bank_pb.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import type { LedgerCall } from '../../server/api/bank/messages.ts';
import { JobThread } from '../../server/api/jobs/thread.ts';
import { newBank, TERMS } from '../bank-setup.ts';
import { run } from './support/command.ts';
import { forFile } from './support/defer.ts';

const { CREATED, EXISTS } = BankStatus;
const { method } = Bank;
const terms = [{ ...TERMS, rate: '12%', dayCount: 'ACT/365', rounding: 'even', graceDays: 0 }];
const runJob = Reflect.get(JobThread.prototype, 'run');

const defer = forFile();
const cluster = await GuardedCluster.start(1);
defer(() => cluster.remove());
for (const role of ['operator', 'reader', 'writer'] as const) await cluster.grant('local', role);
const client = new EvenkeelClient({ addresses: cluster.addresses });
defer(() => client.close());
await until('the newest rules', 40_000, async () => {
  const { units, ruleVersion } = await client.topology();
  return units.every((unit) => unit.ruleVersion === ruleVersion);
});
afterEach(() => vi.restoreAllMocks());

const argsOf = (line: string) => [...line.split(' '), '--servers', cluster.addresses.join(',')];

/** Runs a command in this process, and gives what it prints, or its error. */
async function evenkeel(line: string): Promise<string> {
  const lines: string[] = [];
  const log = vi.spyOn(console, 'log').mockImplementation((text: string) => void lines.push(text));
  const program = await createProgram();
  await program.parseAsync(argsOf(line), { from: 'user' }).catch((error: unknown) => {
    lines.push(errorText(error));
  });
  log.mockRestore();
  return lines.join('\n');
}

const json = async (line: string) =>
  (await evenkeel(`${line} --json`)).split('\n').map((one): unknown => JSON.parse(one));

async function spawned(line: string): Promise<string> {
  const { code, stdout, stderr } = await run(defer, argsOf(line));
  expect(code, stderr).toBe(0);
  return stdout;
}

test('commands take a loan from its opening to a recovery', { timeout: 120_000 }, async () => {
  const bank = await newBank(client, 7001, { name: 'minibank', currency: 'CNY', terms });
  const opening = 'loan open 7 --product 1 --principal 3,000.00 --count 3 --every 14d';
  expect(await evenkeel(`${opening} --day-count 30/360`)).toContain('product 1 has ACT/365');
  expect(await evenkeel(`${opening} --balloon 3001`)).toContain('bad_input: --balloon: must not');
  expect(await evenkeel(`${opening} --limit 5`)).toContain('cannot be used with');
  expect(await evenkeel('loan open 7 --product 1')).toContain('--limit is missing');
  expect(await evenkeel(opening)).toContain('loan 1 of borrower 7: created');
  const [opened] = (await json(`${opening} --day-count act/365`)) as [{ currentAccountId: string }];
  expect(opened).toMatchObject({ loan: 1, status: 'exists' });
  expect(await evenkeel(`${opening} --equal-principal`)).toContain('differs: --equal-principal:');
  expect(await evenkeel('loan show 7')).toContain('not paid out yet');
  expect(await evenkeel('loan draw 7 3,000.00 --id 1001')).toContain('booked on loan 1');
  expect(await evenkeel('loan draw 7 1')).toContain('second_draw: loan: loan 1 of borrower 7');

  // The borrower keeps enough for one instalment and a half, and the runner comes late.
  await evenkeel('account create 1 --ledger minibank --code 3000');
  await evenkeel(`transfer ${opened.currentAccountId} 1 1500 --ledger minibank`);
  await bank.close(30);
  expect(await spawned('day run')).toMatch(/2024-01-14: .* 1 charge or collection/);
  const shown = await evenkeel('loan show 7');
  expect(shown).toMatch(/2 +2024-01-29 .* 490\.78 CNY +3 days past due\n/);
  expect(shown).toContain('on 2024-02-01: 518.44 CNY due, 3 days past due;');
  expect(await json('loan show 7 --day 2024-01-15')).toMatchObject([
    {
      today: '2024-02-01',
      day: '2024-01-15',
      daysPastDue: 0,
      payOff: '200459',
      schedule: [{ due: '2024-01-15', interest: '1381', paid: '100922' }, { paid: '0' }, {}],
      payments: [{ kind: 'collection', id: expect.any(String), amount: '100922' }],
    },
  ]);
  expect(await evenkeel('report loan-book')).toMatch(/^1 to 30 +1 +1,523\.04 CNY +518\.44 CNY$/m);

  await evenkeel('loan open 7 --loan 2 --product 1 --limit 500');
  expect(await evenkeel('loan draw 7 100')).toContain('borrower 7 has the loans 1, 2;');
  expect(await evenkeel('loan draw 7 100 --loan 2')).toContain('in_arrears: borrower: loan 1');
  expect(await evenkeel('loan show 7 --loan 2 --day 2024-03-01')).toContain(
    'on 2024-03-01: 0.00 CNY would pay',
  );
  await evenkeel('loan correct 7 --loan 1 --repay 600 --pay-in --day 2024-01-30 --id 1002');
  expect(await evenkeel('loan draw 7 100 --loan 2')).toContain('booked on loan 2');
  await evenkeel('loan repay 7 40 --loan 2 --pay-in');
  await evenkeel('loan reverse 7 1002 --loan 1');
  const [lost] = (await json('loan write-off 7 --loan 1 --id 1003')) as [{ amount: string }];
  expect(await evenkeel('loan write-off 7 --loan 1 --id 1003')).toContain('an earlier try');
  expect(await evenkeel('loan fee 7 5 --loan 1')).toContain('written_off: loan: loan 1');
  expect(await evenkeel('loan repay 7 100 --loan 1 --pay-in --id 1004')).toContain(
    '100.00 CNY recovered',
  );
  const claim = `${BigInt(lost.amount) - 100_00n}`;
  expect(await json('loan list 7')).toMatchObject([
    { loan: 1, kind: 'instalment loan', owed: '0', claim },
    { loan: 2, kind: 'credit line', principal: '6000', claim: null },
  ]);
  expect(await evenkeel('loan list 7')).toContain('written off');
  expect(await json('loan show 7 --loan 1')).toMatchObject([{ payOff: claim, daysPastDue: 0 }]);

  const statement = await spawned(`statement ${opened.currentAccountId} --all`);
  for (const line of [
    '2024-01-01 2024-01-01 3,000.00 .* Loan drawn, loan 1',
    '2024-02-01 2024-01-15 -13.81 .* Interest, loan 1',
    '2024-02-01 2024-01-30 600.00 .* Paid in, loan 1',
    '2024-02-01 2024-01-30 -600.00 .* Payment returned, loan 1',
    '2024-02-01 2024-02-01 40.00 .* Paid in, loan 2',
    '2024-02-01 2024-02-01 -40.00 .* Repayment of principal, loan 2',
    '2024-02-01 2024-02-01 -100.00 .* Repayment after write-off, loan 1',
  ])
    expect(statement.replace(/ +/g, ' ')).toMatch(new RegExp(line));
  const camt = await spawned(`statement ${opened.currentAccountId} --month 2024-02 --camt053`);
  expect(camt).toMatch(/<ValDt><Dt>2024-01-15<.*Interest, loan 1/);

  // What `loan cost` counts for the line leaves out the other loan's 13 lines of that statement.
  const line = await footprintOf(await Loan.load(bank.institution, 7n, 2));
  expect(line).toMatchObject({ accounts: 5, institutionLoans: 2 });
  expect(line.transfers).toBeLessThan(12);
});

test('a lender does the same through the service', { timeout: 120_000 }, async () => {
  const start = async (ledger: number) => {
    const bank = await newBank(client, ledger, { terms });
    await cluster.grant(`cert:lender-${ledger}`, 'lender', { ledgers: [ledger] });
    return { bank, lender: await cluster.as(`cert:lender-${ledger}`) };
  };
  const ledger = 7002;
  const { bank, lender } = await start(ledger);
  const loan = { ledger, borrower: '7', loan: 1 };
  const order = (amount: string) => ({ ...loan, id: `${id()}`, amount });
  const schedule = { principal: '300000', startDay: '2024-01-01', count: 3, every: '2d' };
  const preview = { schedule, rate: '9%', dayCount: 'ACT/365' };
  const plan = await lender.call(method.previewSchedule, preview);
  const opening = { ...loan, product: 1, schedule, rate: '9%' };
  for (const [fields, text] of [
    [{ schedule: { ...schedule, count: 601 } }, 'schedule.count: must be 1 to 600'],
    [{ schedule: { ...schedule, interestOnly: 3 } }, 'schedule.interest_only: must be'],
    [{ schedule: { ...schedule, balloon: '300001' } }, 'schedule.balloon: must not'],
    [{ rate: '-1%' }, 'rate: must be'],
  ] as const) {
    const refusal = `INVALID_ARGUMENT ${text}`;
    await expect(lender.call(method.openLoan, { ...opening, ...fields })).rejects.toThrow(refusal);
    const previewed = lender.call(method.previewSchedule, { ...preview, ...fields });
    await expect(previewed).rejects.toThrow(refusal);
  }
  expect(await lender.call(method.openLoan, opening)).toMatchObject({ status: CREATED });
  expect(await lender.call(method.openLoan, opening)).toMatchObject({ status: EXISTS });
  expect(await lender.call(method.draw, order('300000'))).toMatchObject({ status: CREATED });
  expect((await lender.call(method.draw, order('1'))).status).toBe(BankStatus.SECOND_DRAW);
  expect(plan.schedule).toHaveLength(3);
  expect(await lender.call(method.getLoan, loan)).toMatchObject({
    loan: { number: 1, fixedRate: '9%', scheduleTerms: schedule, terms: { hasGraceDays: true } },
    schedule: { instalments: plan.schedule.map((row) => ({ ...row, paid: '0' })) },
  });
  expect(
    (await lender.call(method.getLoan, { ...loan, day: '2024-01-06' })).schedule,
  ).toMatchObject({ daysPastDue: 3, payOff: '300370' });

  // The second repayment finds two instalments that no runner has seen fall due.
  // It would also bring the books to version 3, which happens once.
  await enterVersion(bank.institution, 3);
  const calls: string[] = [];
  vi.spyOn(JobThread.prototype, 'run').mockImplementation(function (this: JobThread, ...args) {
    const [kind, input, options] = args;
    const answer = (asked: unknown) => {
      calls.push((asked as LedgerCall).method);
      return options!.answer!(asked);
    };
    return runJob.call(this, kind, input, { ...options, answer });
  });
  const counts: string[][] = [];
  for (const day of [0, 4, 5]) {
    await bank.close(day);
    calls.length = 0;
    expect(await lender.call(method.repay, order('1000'))).toMatchObject({ status: CREATED });
    counts.push([...calls]);
  }
  vi.restoreAllMocks();
  // It is the first to leave something overdue, and so creates the loan's account for that.
  // An overdue loan takes two reads more: how far the work is, and what was there on the due day.
  expect(counts.map((made) => made.length)).toEqual([5, 8, 7]);
  expect(counts[1]).toContain('Ledger/CreateAccounts');
  // These are the calls that need all units, or the registry.
  expect(counts.flat().join()).not.toMatch(/LookupTransfers|Query|Cluster/);

  const line = { ...loan, loan: 5, product: 1, limit: '100' };
  await lender.call(method.openLoan, line);
  const drawn = await lender.call(method.draw, { ...order('1'), loan: 5 });
  expect(drawn.status).toBe(BankStatus.IN_ARREARS);
  const idle = await lender.call(method.writeOff, { ...loan, loan: 5, id: `${id()}` });
  expect(idle.status).toBe(BankStatus.NOTHING_OWED);
  const page = await lender.call(method.listLoans, { ledger, borrower: '7', limit: 1 });
  expect(page.loans).toMatchObject([{ number: 1, daysPastDue: 4 }]);
  const next = { ledger, borrower: '7', pageToken: page.nextPageToken };
  expect(await lender.call(method.listLoans, next)).toMatchObject({
    loans: [{ number: 5 }],
    nextPageToken: '',
  });
  expect((await lender.call(method.getLoanBook, { ledger })).bands[1]).toMatchObject({ loans: 1 });
  const { amount } = await lender.call(method.writeOff, { ...loan, id: `${id()}` });
  expect(amount).toBe(page.loans[0]!.owed);
  expect((await lender.call(method.chargeFee, order('1'))).status).toBe(BankStatus.WRITTEN_OFF);
  expect(await lender.call(method.repay, order('500'))).toMatchObject({ recovered: '500' });
  expect(await lender.call(method.getLoanBook, { ledger })).toMatchObject({
    writtenOffLoans: 1,
    claims: `${BigInt(amount) - 500n}`,
  });

  // Here the write-off is the first to need the institution's accounts for arrears.
  const other = (await start(7003)).lender;
  const first = { ledger: 7003, borrower: '7' };
  await other.call(method.openLoan, { ...first, product: 1, limit: '100' });
  await other.call(method.draw, { ...first, id: `${id()}`, amount: '100' });
  expect(await other.call(method.writeOff, { ...first, id: `${id()}` })).toMatchObject({
    status: CREATED,
    amount: '100',
  });
});
