import { status as grpc } from '@grpc/grpc-js';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { Loan, repay } from '../../bank/index.ts';
import { EvenkeelClient, id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import {
  Bank,
  BankStatus,
  BankStatusSchema,
  CorrectionKind,
  ReportKind,
} from '../../proto/evenkeel/v1/bank_pb.ts';
import { Ledger } from '../../proto/evenkeel/v1/ledger_pb.ts';
import { Trailer } from '../../proto/trailers.ts';
import { GuardedCluster, type Limits } from '../../server/api/access/testing/cluster.ts';
import { stored } from '../../server/api/access-log/testing/logs.ts';
import { Institutions } from '../../server/api/bank/institutions.ts';
import type { LedgerCall } from '../../server/api/bank/messages.ts';
import { JobThread } from '../../server/api/jobs/thread.ts';
import { BANK_CALLS_MAX } from '../../server/api/services/limits.ts';
import { encodeMessage } from '../../server/core/codec/messages.ts';
import { MIGRATION, newBank, SAVINGS, TERMS } from '../bank-setup.ts';
import { forFile } from './support/defer.ts';

const WAIT_MS = 40_000;
const IBAN = 'DE89370400440532013000';
const { OK, CREATED, EXISTS } = BankStatus;
const { method } = Bank;
const run = Reflect.get(JobThread.prototype, 'run');

const defer = forFile();
const cluster = await GuardedCluster.start(1);
defer(() => cluster.remove());
for (const role of ['operator', 'reader', 'writer'] as const) await cluster.grant('local', role);
const client = new EvenkeelClient({ addresses: cluster.addresses });
defer(() => client.close());
await until('the newest rules', WAIT_MS, async () => {
  const { units, ruleVersion } = await client.topology();
  return units.every((unit) => unit.ruleVersion === ruleVersion);
});
afterEach(() => vi.restoreAllMocks());

let ledgers = 7_000;
const nameOf = (status: BankStatus) => BankStatusSchema.value[status]!.localName;
const newId = () => `${id()}`;
const loggedFor = async (name: string, chain: 'calls' | 'refusals' = 'calls') =>
  (await stored(cluster.path('data-1'), chain))
    .filter(({ who, detail }) => who === name && !detail.startsWith('transfers '))
    .map(({ call, outcome }) => `${call} ${outcome}`);

/** Opens an institution, and as its lender a loan with a limit of 5,000.00. */
async function start(fields: object = {}, limits: Limits = {}) {
  const ledger = ++ledgers;
  const bank = await newBank(client, ledger, fields);
  const name = `cert:lender-${ledger}`;
  await cluster.grant(name, 'lender', { ledgers: [ledger], ...limits });
  const lender = await cluster.as(name);
  const loan = { ledger, borrower: '7' };
  const opening = { ...loan, product: 1, limit: '500000', dueDay: 20 };
  const opened = await lender.call(method.openLoan, opening);
  const order = (amount: string) => ({ ...loan, id: newId(), amount });
  const standing = async () => (await lender.call(method.getLoan, loan)).loan!;
  return { ...bank, ledger, name, lender, loan, opening, opened, order, standing };
}

/** Passes each call that the worker makes to the ledger through `relay`. */
function intercept(relay: (call: LedgerCall, pass: () => Promise<unknown>) => Promise<unknown>) {
  vi.spyOn(JobThread.prototype, 'run').mockImplementation(function (this: JobThread, ...args) {
    const [kind, input, options] = args;
    const answer = (asked: unknown) => relay(asked as LedgerCall, () => options!.answer!(asked));
    return run.call(this, kind, input, { ...options, answer });
  });
}

describe('a loan', () => {
  test('goes through all orders, and each repeat has the first result', async () => {
    const { lender, loan, opening, opened, order, standing, close } = await start();
    const twice = async <Answer extends object>(ask: () => Promise<Answer>) => {
      const first = await ask();
      expect(first).toMatchObject({ status: CREATED, message: '' });
      expect(await ask()).toEqual({ ...first, status: EXISTS });
      return first;
    };
    expect(opened).toMatchObject({ status: CREATED, day: '2024-01-01' });
    const [draw, fee] = [order('100000'), order('250')];
    await twice(() => lender.call(method.draw, draw));
    await twice(() => lender.call(method.chargeFee, fee));
    await close(1);
    expect(await lender.call(method.openLoan, opening)).toEqual({ ...opened, status: EXISTS });
    expect(await lender.call(method.draw, draw)).toMatchObject({ day: '2024-01-01' });
    expect(await standing()).toMatchObject({ unchargedInterest: '200', owed: '100450' });

    const repayment = { ...order('10000'), payIn: true };
    const paid = { paidFees: '250', paidInterest: '200', paidPrincipal: '9550' };
    expect(await twice(() => lender.call(method.repay, repayment))).toMatchObject(paid);
    const bounce = { ...loan, id: newId(), repaymentId: repayment.id };
    expect(await twice(() => lender.call(method.reverseRepayment, bounce))).toMatchObject({
      amount: '10000',
      day: '2024-01-03',
    });
    expect(await standing()).toMatchObject({ owed: '100450', current: '100000' });

    const late = { ...order('50000'), kind: CorrectionKind.DRAW, day: '2024-01-02' };
    await twice(() => lender.call(method.correct, late));
    const limit = { ...loan, id: newId(), limit: '200000' };
    await twice(() => lender.call(method.setLimit, limit));
    expect(await standing()).toMatchObject({
      limit: '200000',
      undrawn: '50000',
      principal: '150000',
      owed: '150500',
      terms: { rate: '36%', dayCount: 'ACT/360' },
      accounts: opened.accounts,
    });
  });

  test('keeps the note of an order as it was sent', async () => {
    const { lender, order, opened } = await start();
    const note = { reference: '=1+1', text: '<script>工资', metadata: { k: '长'.repeat(100) } };
    const draw = { ...order('5'), note };
    expect(await lender.call(method.draw, draw)).toMatchObject({ status: CREATED });
    const rows = client.statement(BigInt(opened.accounts!.current), { notes: true });
    expect(await Array.fromAsync(rows)).toMatchObject([
      { note: { ...note, valueDay: '2024-01-01' } },
    ]);
  });

  test('is refused by a status with a message', async () => {
    const { lender, loan, opening, order } = await start();
    const draw = order('1');
    await lender.call(method.draw, draw);
    await lender.call(method.chargeFee, order('1'));
    const answers = [
      await lender.call(method.draw, order('500000')),
      await lender.call(method.draw, { ...draw, amount: '2' }),
      await lender.call(method.repay, order('2')),
      await lender.call(method.getLoan, { ...loan, borrower: '8' }),
      await lender.call(method.openLoan, { ...opening, limit: '1' }),
      await lender.call(method.openLoan, { ...opening, borrower: '8', product: 2 }),
      await lender.call(method.reverseRepayment, { ...loan, id: newId(), repaymentId: '9' }),
      await (await cluster.as('local')).call(method.getLoan, { ...loan, ledger: 1 }),
    ];
    expect(
      answers.map(({ status, message }) => `${nameOf(status)} ${message.split(':')[0]}`),
    ).toEqual([
      'OVER_LIMIT amount',
      'ID_USED id',
      'INSUFFICIENT_FUNDS amount',
      'LOAN_UNKNOWN borrower',
      'LOAN_DIFFERS limit',
      'PRODUCT_UNKNOWN product',
      'REPAYMENT_UNKNOWN repayment',
      'INSTITUTION_UNKNOWN ledger',
    ]);
  });

  test('names the field of bad input, and books nothing', async () => {
    const { lender, order, standing } = await start();
    for (const [fields, text] of [
      [{ amount: '12.50' }, 'amount: must have only the digits'],
      [{ amount: '-1' }, 'amount: must have only the digits'],
      [{ amount: '0' }, 'amount: must be more than 0'],
      [{ amount: '9'.repeat(40) }, 'amount: must be less than'],
      [{ id: '' }, 'id: missing'],
      [{ id: '0' }, 'id: must be 1'],
      [{ borrower: `${2n ** 64n}` }, 'borrower: must be a party'],
      [{ ledger: 0 }, 'ledger: missing'],
      [{ note: { text: 'a\nb' } }, 'note.text: character 2 is U+000A'],
      [{ note: { partyName: '\u001b[31m' } }, 'note.party_name: character 1'],
      [{ note: { reference: 'x'.repeat(36) } }, 'note.reference: 36 characters'],
      [{ note: { text: 'x'.repeat(2_000) } }, 'note.text: 2000 bytes'],
      [{ note: { text: 'x'.repeat(70_000) } }, 'the request: 700'],
      [{ note: { valueDay: '2024-01-01' } }, 'note.value_day: the bank sets it'],
    ] as const) {
      const refused = lender.call(method.draw, { ...order('1'), ...fields });
      await expect(refused).rejects.toThrow(`INVALID_ARGUMENT ${text}`);
    }
    const undated = { ...order('1'), kind: CorrectionKind.DRAW, day: '2024-02-30' };
    await expect(lender.call(method.correct, undated)).rejects.toThrow('INVALID_ARGUMENT day:');
    const withField = async (...bytes: number[]) => {
      const { call, ended } = lender.open(method.draw);
      call.end(Buffer.concat([encodeMessage(method.draw.input, order('1')), Buffer.from(bytes)]));
      return (await ended).details;
    };
    expect(await withField(0x78, 2)).toContain('unknown field 15: this server is older');
    expect(await withField(0x32, 3, 0x12, 1, 0xff)).toBe('note.text: not UTF-8');
    expect(await standing()).toMatchObject({ principal: '0' });
  });

  test('is UNAVAILABLE while others keep changing it, and takes the same id afterwards', async () => {
    const { institution, lender, order } = await start();
    await lender.call(method.draw, order('100000'));
    const loan = await Loan.load(institution, 7n);
    intercept(async (call, pass) => {
      if (call.method === 'Ledger/CreateTransfers') await repay(loan, { id: id(), amount: 1n });
      return pass();
    });
    const repayment = order('1000');
    await expect(lender.call(method.repay, repayment)).rejects.toThrow('UNAVAILABLE others kept');
    vi.restoreAllMocks();
    expect(await lender.call(method.repay, repayment)).toMatchObject({ status: CREATED });
  });

  test('is repaid with at most 5 calls to the ledger, also after a close', async () => {
    const { lender, order, close } = await start();
    await lender.call(method.draw, order('100000'));
    await close(0);
    await lender.call(method.repay, order('1000'));
    const calls: string[] = [];
    intercept((call, pass) => {
      // The minute after which the cluster's clock is read again may end at any time.
      if (call.method !== 'Cluster/GetTopology') calls.push(call.method);
      return pass();
    });
    for (const paidInterest of ['0', '98']) {
      const repayment = { ...order('1000'), note: { reference: 'R-1' } };
      const paid = await lender.call(method.repay, repayment);
      expect(paid).toMatchObject({
        status: CREATED,
        paidInterest,
      });
      expect(calls.length, calls.splice(0).join()).toBeLessThanOrEqual(5);
      await close(1);
    }
  });
});

test('closes days once, and lists and reports them', async () => {
  const { ledger, lender, order, work, wrong } = await start();
  await lender.call(method.draw, order('100000'));
  const close = (day: string, withMissed = false) =>
    lender.call(method.closeDay, { ledger, day, withMissed });
  const sheet = { ledger, kind: ReportKind.BALANCE_SHEET };
  expect((await lender.call(method.getReport, sheet)).status).toBe(BankStatus.DAY_NOT_CLOSED);
  expect(await close('2024-01-03')).toMatchObject({
    status: BankStatus.DAY_NOT_NEXT,
    message: expect.stringContaining('(with_missed)'),
  });
  expect(await close('2024-01-03', true)).toMatchObject({
    status: CREATED,
    day: { closed: true, interestBooked: false },
  });
  expect(await close('2024-01-01')).toMatchObject({ status: EXISTS, day: { day: '2024-01-01' } });
  await work();
  expect(await wrong()).toEqual([]);

  const { day } = await lender.call(method.getDay, { ledger, day: '2024-01-02' });
  expect(day).toMatchObject({ closed: true, interestBooked: true });
  expect(day!.balances.find(({ code }) => code === 2010)).toMatchObject({ balance: '-100000' });
  expect((await lender.call(method.getDay, { ledger })).day).toMatchObject({
    day: '2024-01-04',
    closed: false,
  });
  const first = await lender.call(method.listDays, { ledger, limit: 3 });
  const rest = await lender.call(method.listDays, { ledger, pageToken: first.nextPageToken });
  expect([first, rest].map(({ days }) => days.map((one) => one.day.at(-1)).join())).toEqual([
    '4,3,2',
    '1',
  ]);
  expect(rest.nextPageToken).toBe('');

  expect(await lender.call(method.getReport, sheet)).toMatchObject({
    status: OK,
    day: '2024-01-03',
    balanceSheet: { assets: { total: '100300' }, liabilities: { total: '100000' } },
  });
  const period = { ledger, kind: ReportKind.PROFIT_AND_LOSS, fromDay: '2024-01-02' };
  expect((await lender.call(method.getReport, period)).profitAndLoss).toMatchObject({
    result: '200',
    income: { lines: [{ code: 4010, name: 'Interest income', amount: '200' }] },
  });
  expect(await lender.call(method.getInstitution, { ledger })).toMatchObject({
    institution: { name: `bank-${ledger}`, scale: 2, openDay: '2024-01-04', unworkedDays: 0 },
    terms: [{ product: 1, fromDay: '2024-01-01', repayment: ['fees', 'interest', 'principal'] }],
  });
});

test('cuts a date that has ended at its midnight', async () => {
  const firstDay = new Date(Date.now() - 2 * 86_400_000).toISOString().slice(0, 10);
  const terms = [{ product: 1, from: firstDay, rate: '36%', dayCount: 'ACT/360' }];
  const { ledger, lender, order } = await start({ firstDay, timeZone: 'UTC', terms });
  // More events than one message of a stream has.
  for (let round = 0; round < 10; round += 1)
    await Promise.all(Array.from({ length: 15 }, () => lender.call(method.draw, order('1'))));
  const { status, day } = await lender.call(method.closeDay, { ledger, day: firstDay });
  expect(status).toBe(CREATED);
  expect(day!.balances.find(({ code }) => code === 1110)).toMatchObject({ balance: '0' });
});

test('claims and resolves names, within its ledger', async () => {
  const [{ ledger, lender, opened }, other] = [await start(), await start()];
  const { current: accountId, principal } = opened.accounts!;
  const claim = { ledger, name: 'de89 3704 0044 0532 0130 00', accountId };
  const statusOf = async (fields: object) =>
    nameOf((await lender.call(method.claimName, { ...claim, ...fields })).status);
  const foreign = other.opened.accounts!.current;
  await other.lender.call(method.claimName, {
    ledger: other.ledger,
    name: 'OTHER1',
    accountId: foreign,
  });
  expect([
    await statusOf({}),
    await statusOf({}),
    await statusOf({ accountId: principal }),
    await statusOf({ accountId: foreign }),
  ]).toEqual(['CREATED', 'EXISTS', 'NAME_TAKEN', 'ACCOUNT_UNKNOWN']);
  await expect(statusOf({ name: IBAN.replace('89', '88') })).rejects.toThrow(
    'INVALID_ARGUMENT name: the check digits',
  );
  const asked = { ledger, names: [claim.name, 'OTHER1'], accountIds: [accountId, foreign, '0'] };
  await cluster.grant('cert:court', 'compliance', { ledgers: [ledger] });
  const court = await cluster.as('cert:court');
  await expect(court.call(method.resolveNames, { ledger: other.ledger })).rejects.toThrow(
    'PERMISSION_DENIED',
  );
  for (const user of [lender, court])
    expect(await user.call(method.resolveNames, asked)).toMatchObject({
      accounts: [{ name: IBAN, accountId }, { accountId: '' }],
      names: [{ names: [IBAN] }, { names: [] }, { names: [] }],
    });
});

test("keeps a customer's account and deposit, and gives the statement and the journal", async () => {
  const bank = await start({ terms: [TERMS, { ...SAVINGS, tax: '25%' }] });
  const { lender, ledger } = bank;
  const customer = { ledger, customer: '7' };
  const opening = { ...customer, name: IBAN };
  const accountId = bank.opened.accounts!.current;
  expect(await lender.call(method.openAccount, opening)).toMatchObject({
    status: CREATED,
    accountId,
  });
  expect(await lender.call(method.openAccount, opening)).toMatchObject({
    status: EXISTS,
    accountId,
  });
  await lender.call(method.draw, bank.order('150000'));
  const deposit = { ...customer, deposit: 1 };
  const saved = { ...deposit, product: SAVINGS.product, amount: '100000', until: '2024-03-01' };
  expect(await lender.call(method.openDeposit, saved)).toMatchObject({
    status: CREATED,
    deposit: {
      balance: '100000',
      available: '0',
      rate: '36%',
      fixed: true,
      nextPostingDay: '2024-02-01',
    },
  });
  const unknown = await lender.call(method.getDeposit, { ...deposit, deposit: 2 });
  expect(nameOf(unknown.status)).toBe('DEPOSIT_UNKNOWN');
  await expect(lender.call(method.openDeposit, { ...saved, until: 'soon' })).rejects.toThrow(
    /INVALID_ARGUMENT.*until/,
  );
  await lender.call(method.closeDay, { ledger, day: '2024-01-04', withMissed: true });
  const journal = () => lender.call(method.getReport, { ledger, kind: ReportKind.JOURNAL });
  expect(nameOf((await journal()).status)).toBe('DAY_NOT_WORKED');
  await bank.work();
  const expenses = (await journal()).journal!.lines.filter(
    ({ codeClass }) => codeClass === 'expense',
  );
  expect(expenses.map(({ closing }) => closing)).toEqual(['100', '200', '300', '400']);

  const ending = { day: '2024-01-05', penalty: '50', paidOut: '100250' };
  for (const status of [CREATED, EXISTS])
    expect(await lender.call(method.closeDeposit, { ...deposit, penalty: '50' })).toMatchObject({
      status,
      ending,
    });
  expect(await lender.call(method.getCustomer, customer)).toMatchObject({
    available: '150250',
    deposits: [{ ending }],
  });
  const asked = { ledger, name: IBAN, limit: 2 };
  const first = await lender.call(method.getStatement, asked);
  const second = await lender.call(method.getStatement, {
    ...asked,
    pageToken: first.nextPageToken,
  });
  expect(second).toMatchObject({ closingBalance: '150250', final: false, nextPageToken: '' });
  expect(
    [...first.lines, ...second.lines].map((one) => [one.bookingDay, one.amount, one.description]),
  ).toEqual([
    ['2024-01-01', '150000', 'Loan drawn'],
    ['2024-01-01', '-100000', expect.stringContaining('deposit 1')],
    ['2024-01-05', '100250', expect.stringContaining('deposit 1')],
  ]);
  const other = await start();
  const foreign = await other.lender.call(method.getStatement, { ledger: other.ledger, accountId });
  expect(nameOf(foreign.status)).toBe('ACCOUNT_UNKNOWN');
});

describe('servicing', () => {
  test('goes through all orders, which the access log has by name', async () => {
    const { lender, ledger, name } = await start({ chart: [MIGRATION] });
    const loan = { ledger, borrower: '8', loan: 1 };
    const twice = async <Answer extends object>(ask: () => Promise<Answer>) => {
      const first = await ask();
      expect(first).toMatchObject({ status: CREATED, message: '' });
      expect(await ask()).toEqual({ ...first, status: EXISTS });
      return first;
    };
    const debts = { principal: '300000', fees: '500', nextDueDay: '2024-01-05', count: 3 };
    const running = { ...loan, ...debts, product: 1, against: MIGRATION.code, every: '4d' };
    expect(await lender.call(method.importLoan, { ...running, dryRun: true })).toMatchObject({
      status: OK,
      nextInstalment: '100801',
    });
    await twice(() => lender.call(method.importLoan, running));
    const terms = { holiday: 1, rate: '12%' };
    const preview = await lender.call(method.previewChange, { ...loan, terms });
    const change = { ...loan, id: newId(), terms, note: { text: 'Parental leave' } };
    await twice(() => lender.call(method.changeLoan, change));
    const schedule = async () => (await lender.call(method.getLoan, loan)).schedule!;
    expect((await schedule()).instalments).toEqual(preview.schedule!.instalments);
    const waiver = { ...loan, id: newId(), debt: 'fees', note: { text: 'Goodwill' } };
    const refused = [
      await lender.call(method.waive, { ...waiver, amount: '501' }),
      await lender.call(method.cancelLoan, { ...loan, id: newId() }),
      await lender.call(method.undoOrder, { ...loan, id: newId(), orderId: '5' }),
    ];
    expect(refused.map(({ status }) => nameOf(status))).toEqual([
      'MORE_THAN_OWED',
      'LOAN_PAID_OUT',
      'ORDER_UNKNOWN',
    ]);
    for (const [field, ask] of Object.entries({
      debt: () => lender.call(method.waive, { ...waiver, debt: 'principal' }),
      'note.text': () => lender.call(method.waive, { ...waiver, note: {} }),
      'terms.next_due_day': () =>
        lender.call(method.previewChange, { ...loan, terms: { nextDueDay: '2023-01-01' } }),
      next_due_day: () =>
        lender.call(method.importLoan, { ...running, loan: 2, nextDueDay: '2023-01-01' }),
    }))
      await expect(ask()).rejects.toThrow(new RegExp(`^INVALID_ARGUMENT ${field}: `));
    expect(await twice(() => lender.call(method.waive, waiver))).toMatchObject({ amount: '500' });
    const undoing = { ...loan, id: newId(), orderId: change.id };
    await twice(() => lender.call(method.undoOrder, undoing));
    expect((await schedule()).changes).toMatchObject([
      { kind: 'import' },
      { id: change.id, terms, reason: 'Parental leave', undone: true },
      { amount: '500', reason: 'Goodwill' },
    ]);
    await lender.call(method.closeDay, { ledger, day: '2024-01-02', withMissed: true });
    expect(await lender.call(method.workDays, { ledger, limit: 1 })).toMatchObject({
      days: [{ day: '2024-01-01', interest: '300' }],
      unworkedDays: 1,
    });
    expect((await lender.call(method.workDays, { ledger })).days).toHaveLength(1);
    expect((await lender.call(method.workDays, { ledger })).status).toBe(EXISTS);
    await expect
      .poll(() => loggedFor(name), { timeout: WAIT_MS })
      .toEqual(
        expect.arrayContaining(
          ['ImportLoan', 'ChangeLoan', 'Waive', 'UndoOrder', 'WorkDays'].map(
            (call) => `Bank/${call} ok`,
          ),
        ),
      );
  });

  test('opens an institution and its ledger only for an operator who may read and write', async () => {
    const { lender, file: other } = await start();
    const ledger = ++ledgers;
    const charter = { ...other, name: 'opened', ledger };
    const opening = { ledger, file: JSON.stringify(charter) };
    const name = 'cert:founder';
    for (const role of ['reader', 'writer'] as const) await cluster.grant(name, role);
    const founder = await cluster.as(name);
    await expect(lender.call(method.openInstitution, opening)).rejects.toThrow(
      /^PERMISSION_DENIED/,
    );
    await expect(founder.call(method.openInstitution, opening)).rejects.toThrow(
      /^PERMISSION_DENIED.*role operator/,
    );
    await cluster.grant(name, 'operator');
    const open = (file: string) => founder.call(method.openInstitution, { ledger, file });
    await expect(open(JSON.stringify(other))).rejects.toThrow(/INVALID_ARGUMENT.* ledger: /);
    await expect(open('{')).rejects.toThrow(/INVALID_ARGUMENT.* file: /);
    expect(await open(opening.file)).toMatchObject({ status: CREATED, addedTerms: 1 });
    expect(await open(opening.file)).toMatchObject({ status: EXISTS, addedTerms: 0 });
    await founder.call(method.closeDay, { ledger, day: '2024-01-01' });
    expect(
      nameOf((await open(JSON.stringify({ ...charter, firstDay: '2023-12-31' }))).status),
    ).toBe('INSTITUTION_DIFFERS');
    await expect
      .poll(() => loggedFor(name), { timeout: WAIT_MS })
      .toContain('Bank/OpenInstitution ok');
  });
});

describe('rights', () => {
  test('hold a lender to its ledger, and the access log names it', async () => {
    const [{ ledger, name, lender }, other] = [await start(), await start()];
    const denied = `PERMISSION_DENIED permission_denied: ${name} may not call`;
    await expect(lender.call(method.draw, other.order('1'))).rejects.toThrow(denied);
    await expect(lender.call(method.getDay, { ledger: other.ledger })).rejects.toThrow(denied);
    await expect(lender.call(Ledger.method.createTransfers, {})).rejects.toThrow(denied);
    expect((await lender.call(method.listInstitutions, {})).institutions).toMatchObject([
      { ledger },
    ]);
    await lender.call(method.closeDay, { ledger, day: '2024-01-01' });
    const patiently = { timeout: WAIT_MS };
    await expect
      .poll(() => loggedFor(name, 'refusals'), patiently)
      .toContain('Bank/Draw permission_denied');
    await expect
      .poll(() => loggedFor(name), patiently)
      .toEqual([
        'Bank/OpenLoan begun',
        'Bank/OpenLoan ok',
        'Bank/CloseDay begun',
        'Bank/CloseDay ok',
      ]);
  });

  test.each<[string, Partial<Record<'reader' | 'writer', Limits>>, string]>([
    ['reader', { reader: {} }, 'reads lists'],
    ['writer', { writer: {} }, ''],
    ['both', { reader: {}, writer: {} }, 'reads lists books'],
    ['some-codes', { reader: { codes: [{ first: 1, last: 9_999 }] }, writer: {} }, ''],
    ['writes-some', { reader: {}, writer: { codes: [{ first: 1, last: 9_999 }] } }, 'reads lists'],
  ])('let %s do no more than with the service Ledger', async (name, grants, allowed) => {
    const { ledger, order } = await start();
    for (const [role, limits] of Object.entries(grants))
      await cluster.grant(`cert:${name}`, role as 'reader', { ledgers: [ledger], ...limits });
    const user = await cluster.as(`cert:${name}`);
    const tries = {
      reads: user.call(method.getInstitution, { ledger }).then(() => true),
      lists: user.call(method.listInstitutions, {}).then(({ institutions }) => institutions.length),
      books: user.call(method.draw, order('1')).then(() => true),
    };
    const done = await Promise.all(
      Object.entries(tries).map(async ([what, tried]) => {
        const isDone = await tried.catch((error: Error) => {
          expect(error.message).toMatch(/^PERMISSION_DENIED/);
          return false;
        });
        return isDone ? [what] : [];
      }),
    );
    expect(done.flat().join(' ')).toBe(allowed);
  });

  test('list all institutions in pages to a reader of all ledgers', async () => {
    const user = await cluster.as('local');
    const found: number[] = [];
    for (let pageToken = '', isLast = false; !isLast; isLast = pageToken === '') {
      const page = await user.call(method.listInstitutions, { limit: 4, pageToken });
      found.push(...page.institutions.map(({ ledger }) => ledger));
      pageToken = page.nextPageToken;
    }
    expect(found).toEqual(Array.from({ length: ledgers - 7_000 }, (_, i) => 7_001 + i));
  });

  test("confine the worker's own calls to the ledger of the request", async () => {
    const [{ lender, order }, other] = [await start(), await start()];
    const foreign = Buffer.from(
      BigInt(other.opened.accounts!.current).toString(16).padStart(32, '0'),
      'hex',
    );
    const transfers = [{ id: Uint8Array.of(1), debitAccountId: foreign, creditAccountId: foreign }];
    intercept((call, pass) => {
      const request = new Uint8Array(
        encodeMessage(Ledger.method.createTransfers.input, { transfers }),
      );
      if (call.method === 'Ledger/CreateTransfers') Object.assign(call, { request });
      return pass();
    });
    await expect(lender.call(method.draw, order('1'))).rejects.toThrow(
      'may not book on this account',
    );
  });

  test('end a call when its grant is revoked', async () => {
    const { name, lender, order } = await start();
    intercept(async (call, pass) => {
      if (call.method === 'Ledger/CreateTransfers') await cluster.revoke(name, 'lender');
      return pass();
    });
    const draw = order('1');
    await expect(lender.call(method.draw, draw)).rejects.toThrow('PERMISSION_DENIED');
    expect(await client.lookupTransfers([BigInt(draw.id)])).toEqual([]);
  });

  test("count the bank's transfers against the lender's rate limit", async () => {
    const { lender, order } = await start({}, { transfersPerSecond: 1 });
    const draws = Array.from({ length: 20 }, () => lender.call(method.draw, order('1')));
    await expect(Promise.all(draws)).rejects.toThrow(/RESOURCE_EXHAUSTED.*1 transfers a second/);
    await Promise.allSettled(draws);
  });
});

describe('the worker', () => {
  test('drops the institution that was used least recently when too many days are kept', async () => {
    const [a, b] = [await start(), await start()];
    await b.close(1);
    const kept = new Institutions(client, 3);
    const [first, second] = [await kept.get(a.ledger), await kept.get(b.ledger)];
    expect(await kept.get(a.ledger)).toBe(first);
    await second.controlRecords.closed(second.firstDay + 1);
    expect(await kept.get(b.ledger)).toBe(second);
    expect(await kept.get(a.ledger)).not.toBe(first);
  });

  test('makes no further call for a caller that has left', async () => {
    const { lender, order, standing } = await start();
    const { call, send } = lender.open(method.draw);
    const calls: string[] = [];
    const left = Promise.withResolvers<void>();
    vi.spyOn(JobThread.prototype, 'run').mockImplementationOnce(function (
      this: JobThread,
      kind,
      input,
      options,
    ) {
      const answer = async (asked: unknown) => {
        calls.push((asked as LedgerCall).method);
        const answered = await options!.answer!(asked);
        call.cancel();
        await left.promise;
        return answered;
      };
      options!.signal!.addEventListener('abort', () => left.resolve());
      return run.call(this, kind, input, { ...options, answer });
    });
    send(order('1'));
    call.end();
    await left.promise;
    expect(await standing()).toMatchObject({ principal: '0' });
    expect(calls).toHaveLength(1);
  });

  test('has a limit of calls under way', async () => {
    const { name, loan } = await start();
    const held = Promise.withResolvers<void>();
    intercept((_, pass) => held.promise.then(pass));
    const users = [await cluster.as(name), await cluster.as(name)];
    const calls = Array.from({ length: BANK_CALLS_MAX + 1 }, (_, i) => {
      const { call, send, ended } = users[i % 2]!.open(method.getLoan);
      send(loan);
      call.end();
      return { call, ended };
    });
    const refused = await Promise.race(calls.map(({ ended }) => ended));
    expect(refused.code).toBe(grpc.RESOURCE_EXHAUSTED);
    expect(refused.metadata.get(Trailer.nothingDone)).toEqual(['overloaded']);
    for (const { call } of calls) call.cancel();
    held.resolve();
  });
});
