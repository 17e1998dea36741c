import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { timeZoneEntries } from '../../bank/control-records/entries.ts';
import {
  bookDraw,
  bookFee,
  claimName,
  closeDay,
  type Loan,
  openInstitution,
  openLoan,
  parseCharter,
  workDays,
} from '../../bank/index.ts';
import { block, blockAccount, formatId, id, liftOf, type Note } from '../../client/index.ts';
import { changeLimit, openCurrentAccount } from '../../docs/recipes/overdraft.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { GuardedCluster } from '../../server/api/access/testing/cluster.ts';
import { newBank } from '../bank-setup.ts';
import {
  barriersOf,
  goTo,
  openPage,
  POLLING,
  region,
  rowsOf,
  sees,
  startBrowser,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import {
  CAR_BANK,
  type CarBank,
  DEFAULTED,
  LATE,
  openCarBank,
  PUNCTUAL,
} from './support/car-bank.ts';
import { connect } from './support/cluster.ts';
import { forFile } from './support/defer.ts';

const BUDGET = { timeout: 120_000 };
const [BANK, EUR] = [7, 978];
const PARTY = 4711n;
const IBAN = 'DE89370400440532013000';
/** The borrower's account has this number, and so has an account of another ledger. */
const NUMBER = '6222020200112233';
const MARKUP = '<script>alert(1)</script>';
const NOTE = {
  text: `${MARKUP} 房租`,
  reference: '=1+1&by=64?#/',
  // The right-to-left mark at its end would reverse the digits that follow.
  partyName: 'דנה כהן\u200f',
  partyAccount: '12 34',
  metadata: { '<b>': '=1+1', long: 'W'.repeat(200) },
  valueDay: '2025-01-02',
};
/** The id of `payee` is also the number of `payer`. */
const [payer, payee] = [21n, 55_555n];
const [noted, erased] = [id(), id()];

const defer = forFile();
let cluster: GuardedCluster;
let browser: Browser;
let port: number;
let loan: Loan;
let currentPath: string;
let blockEndsNs: bigint;
let cars: CarBank;

async function fillBooks(): Promise<void> {
  const client = connect(defer, cluster.addresses);
  const charter = parseCharter({
    ...{ name: 'minibank', ledger: BANK, scale: 2, currency: 'CNY' },
    ...{ timeZone: 'Asia/Shanghai', firstDay: '2025-01-01' },
    terms: [{ product: 1, from: '2025-01-01', rate: '36%', dayCount: 'ACT/360' }],
    chart: [{ code: 4020, name: `手续费 ${MARKUP}`, class: 'income' }],
  });
  const { institution } = await openInstitution(client, charter);
  const contract = { party: PARTY, product: 1, margin: 0, dueDate: 1, limit: 5_000_00n };
  ({ loan } = await openLoan(institution, contract));
  const current = loan.account('current');
  currentPath = `#/account/${formatId(current)}`;
  await bookDraw(loan, {
    id: id(),
    amount: 1_000_00n,
    note: { text: '装修贷款', reference: 'LN-2025-001' },
  });
  const close = (day: number) =>
    closeDay([institution], { day: charter.firstDay + day, withMissed: false, nowMs: Date.now() });
  await close(0);
  await Array.fromAsync(workDays(institution));
  await bookFee(loan, { id: id(), amount: 25_00n });
  await close(1);

  await client.createAccounts([{ id: payer, ledger: EUR, code: 10 }, blockAccount(BANK)]);
  for (const name of [IBAN, NUMBER]) await claimName(client, { name, accountId: current });
  for (const name of [NUMBER, `${payee}`]) await claimName(client, { name, accountId: payer });
  await client.createAccounts([{ id: payee, ledger: EUR, code: 10 }]);
  const pay = (one: bigint, note: Note) =>
    client.transfer({
      id: one,
      debitAccountId: payer,
      creditAccountId: payee,
      amount: 12_50n,
      ledger: EUR,
      code: 1,
      note,
    });
  await pay(noted, NOTE);
  await pay(erased, { text: 'secret', reference: 'gone', valueDay: '2025-01-03' });
  await client.eraseNotes([erased]);

  const on = { accountId: current, ledger: BANK };
  const blocks = [
    block({ ...on, id: id(), sides: 'both', reason: 'A mistake' }),
    block({
      ...on,
      id: id(),
      sides: 'debits',
      reason: '法院冻结 Court order',
      reference: '12 C 345/25',
    }),
    block({ ...on, id: id(), sides: 'credits', reason: MARKUP, timeout: 86_400 }),
  ];
  for (const one of [...blocks, liftOf(blocks[0]!, { id: id() })]) await client.transfer(one);
  blockEndsNs = (await client.lookupTransfers([blocks[2]!.id]))[0]!.timestamp + 86_400n * 10n ** 9n;
}

beforeEach(({ skip }) => skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? ''));
beforeAll(async () => {
  if (WITHOUT_BROWSER !== null) return;
  browser = await startBrowser(defer);
  port = (await freePorts(1))[0]!;
  cluster = await GuardedCluster.start(1, { consolePorts: [port] });
  defer(() => cluster.remove());
  for (const role of ['reader', 'writer', 'operator', 'compliance'] as const)
    await cluster.grant('local', role);
  await fillBooks();
  cars = await openCarBank(connect(defer, cluster.addresses));
}, BUDGET.timeout);

const open = (hash: string, options?: BrowserContextOptions) =>
  openPage(browser, `http://127.0.0.1:${port}/${hash}`, options);
const seesRows = (page: Page, name: string, pick = (row: string[]): unknown => row) =>
  expect.poll(
    async () => (await rowsOf(page, name)).map((row) => pick(row.map((cell) => cell.trim()))),
    POLLING,
  );
const follow = (page: Page, name: string) =>
  page.getByRole('link', { name, exact: true }).first().click();
const find = (page: Page, value: string, by = 'id') =>
  goTo(page, `#/find?${new URLSearchParams({ by, value }).toString()}`);

async function openAs(name: string, hash: string): Promise<Page> {
  const page = await openPage(browser, `https://127.0.0.1:${port}/${hash}`, {
    ignoreHTTPSErrors: true,
  });
  await page.getByLabel('Token of your identity provider').fill(await cluster.provider.sign(name));
  await page.getByRole('button', { name: 'Use it' }).click();
  return page;
}

describe('the console of a bank', BUDGET, () => {
  test('shows notes as text, says which are erased, and finds a reference', async () => {
    const page = await open(`#/transfer/${noted}`);
    await sees(region(page, 'Note').locator('dd')).toEqual([
      ...[NOTE.text, NOTE.reference, NOTE.partyName, NOTE.partyAccount, NOTE.valueDay],
      ...Object.values(NOTE.metadata),
    ]);
    expect(await page.locator('main script, main b').count()).toBe(0);
    await follow(page, NOTE.reference);
    const brief = `${NOTE.text}${NOTE.reference} · ${NOTE.partyName} · 12 34 · value day 2025-01-02 · 2 pairs of metadata`;
    await seesRows(page, 'Transfers', (row) => row.slice(5)).toEqual([[brief, '12.50 EUR']]);
    const leftOf = async (text: string) =>
      (await page.getByText(text, { exact: true }).boundingBox())!.x;
    expect(await leftOf(NOTE.partyName)).toBeLessThan(await leftOf(NOTE.partyAccount));

    await goTo(page, `#/account/${payer}`);
    await seesRows(page, 'Statement', (row) => row[4]).toEqual([
      'note erasedvalue day 2025-01-03',
      brief,
    ]);
    expect(await page.locator('main script').count()).toBe(0);
    await goTo(page, `#/transfer/${erased}`);
    await sees(region(page, 'Note').locator('p, dd')).toEqual([
      'The note was erased.',
      '2025-01-03',
    ]);
    await find(page, 'gone', 'reference');
    await page.getByText('No transfer has this reference.').waitFor();
  });

  test('finds an account by its IBAN or number, and shows its names, code and blocks', async () => {
    const page = await open('#/account/de89 3704 0044 0532 0130 00');
    await sees(page.locator('.names dd')).toEqual([IBAN, NUMBER]);
    expect(page.url()).toContain(currentPath);
    await sees(region(page, 'Balances now').locator('.facts dd')).toContain(
      '2010 Current accounts',
    );
    await sees(page.locator('.value').first()).toEqual(['1,000.00 CNY']);
    await seesRows(page, 'Blocks', (row) => [row[1], row[2], row[4]]).toEqual([
      ['credits', MARKUP, expect.stringContaining(`.${`${blockEndsNs}`.slice(-9, -6)}`)],
      ['debits', '法院冻结 Court order12 C 345/25', 'when it is lifted'],
    ]);
    await seesRows(page, 'Statement', (row) => row[2]).toSatisfy((all: string[]) =>
      all.join().startsWith('lifts a block,blocks credits,blocks debits,block, lifted'),
    );

    await find(page, NUMBER);
    await seesRows(page, 'Accounts', (row) => row[3]).toSatisfy(
      (all: string[]) => all.sort().join() === '10,2010 Current accounts',
    );
    await goTo(page, `#/account/${payee}`);
    await sees(page.locator('.note')).toEqual([`${payee} is also the number of account ${payer}.`]);
    await find(page, IBAN.replace(/0$/, '1'));
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('check digits')]);
    await find(page, 'NOBODY');
    await page.getByText('No account and no transfer has this id or name.').waitFor();
  });

  test('leads from its first page to business days, reports, a borrower and a loan', async () => {
    const page = await open('');
    await follow(page, 'Institutions');
    await seesRows(page, 'Institutions').toEqual([
      ['minibank', '7', 'CNY', '2025-01-03', 'interest to book'],
      ['carbank', '8', 'EUR', '2025-04-25', 'up to date'],
    ]);
    await follow(page, 'minibank');
    await seesRows(page, 'Business days', (row) => row.slice(0, 3)).toEqual([
      ['2025-01-03', 'open', ''],
      ['2025-01-02', 'closed', 'not booked yet'],
      ['2025-01-01', 'closed', 'booked'],
    ]);
    await region(page, 'Chart of accounts').locator('summary').click();
    await seesRows(page, 'Chart of accounts').toContainEqual([
      '4020',
      `手续费 ${MARKUP}`,
      'income',
    ]);
    await region(page, 'Business days').getByRole('link', { name: 'Balance sheet' }).last().click();
    await seesRows(page, 'Assets').toEqual([
      ['1110 Loans to customers', '1,000.00 CNY'],
      ['1190 Accrued interest', '1.00 CNY'],
      ['Total', '1,001.00 CNY'],
    ]);
    await sees(page.locator('.value')).toEqual(['1,001.00 CNY', '1,000.00 CNY', '1.00 CNY']);
    expect(await page.locator('.note').count()).toBe(0);
    await follow(page, 'Profit and loss');
    await sees(region(page, 'From 2025-01-01 to 2025-01-01').locator('.value')).toEqual([
      '1.00 CNY',
      '0.00 CNY',
      '1.00 CNY',
    ]);
    for (const label of ['First day', 'Last day']) await page.getByLabel(label).fill('2025-01-02');
    await page.getByRole('button', { name: 'Show' }).click();
    await seesRows(page, 'Income').toEqual([
      [`4020 手续费 ${MARKUP}`, '25.00 CNY'],
      ['Total', '25.00 CNY'],
    ]);
    await sees(page.locator('.note')).toEqual([expect.stringContaining('lacks the interest')]);
    await goTo(page, `#/balance-sheet/${BANK}?day=2025-01-03`);
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('is not closed')]);

    await follow(page, 'minibank');
    await follow(page, `${PARTY}`);
    await sees(page.locator('.names dd')).toEqual([IBAN, NUMBER]);
    await seesRows(page, 'Loans').toEqual([
      [
        'No. 0',
        'Credit line',
        'up to date',
        '1',
        '2025-01-01',
        '5,000.00 CNY',
        '1,000.00 CNY',
        '1,027.00 CNY',
      ],
    ]);
    await follow(page, 'No. 0');
    await sees(page.locator('.value')).toEqual(['1,027.00 CNY', '2.00 CNY', '4,000.00 CNY', '0']);
    await page.getByTitle(formatId(loan.account('feesDue'))).click();
    await sees(page.locator('.value').first()).toEqual(['25.00 CNY']);
    await page.getByText('Debit balance').waitFor();
    await follow(page, `${PARTY}`);
    await sees(page.locator('h1')).toEqual([`Customer ${PARTY}`]);
    // An account of another ledger has this number too, and is no rival here.
    await goTo(page, `#/borrower/${BANK}/${NUMBER}`);
    await sees(page.locator('.names dd')).toEqual([IBAN, NUMBER]);
    expect(await page.locator('.note').count()).toBe(0);
    await goTo(page, `#/borrower/${BANK}/5`);
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('5 has no account')]);
  });

  test('lists each borrower once, with all loans, and leads to the loan book', async () => {
    const page = await open(`#/institution/${CAR_BANK}`);
    await seesRows(page, 'Customers', (row) => row[0]).toEqual(
      [DEFAULTED, PUNCTUAL, LATE].map(String),
    );
    await follow(page, `${LATE}`);
    await seesRows(page, 'Loans', (row) => row.slice(0, 3)).toEqual([
      ['No. 1', 'Instalment loan', '41 days past due'],
      ['No. 2', 'Credit line', '83 days past due'],
      ['No. 3', 'Instalment loan', 'not paid out'],
    ]);
    await follow(page, 'No. 2');
    await sees(page.locator('.tiles .bad dd')).toEqual(['83', '27.00 EUR is due and unpaid']);
    await goTo(page, `#/loan/${CAR_BANK}/${LATE}/3`);
    await sees(page.locator('.note')).toEqual(['The loan is not paid out.']);
    await seesRows(page, 'Schedule', (row) => row.join()).toEqual([
      '1,2025-02-01,500.00 EUR,5.00 EUR,505.00 EUR',
      'All 1,,500.00 EUR,5.00 EUR,505.00 EUR',
    ]);
    await goTo(page, `#/loan/${CAR_BANK}/${LATE}/4`);
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('has no loan 4')]);

    await follow(page, 'carbank');
    await follow(page, 'Loan book');
    await seesRows(page, 'By days past due').toEqual([
      ['none', '1', '5,430.00 EUR', '31.2%', '0.00 EUR'],
      ['1 to 30', '0', '0.00 EUR', '0%', '0.00 EUR'],
      ['31 to 60', '1', '11,032.90 EUR', '63.5%', '1,288.92 EUR'],
      ['61 to 90', '1', '900.00 EUR', '5.1%', '27.00 EUR'],
      ['91 to 180', '0', '0.00 EUR', '0%', '0.00 EUR'],
      ['181 or more', '0', '0.00 EUR', '0%', '0.00 EUR'],
      ['Total', '3', '17,362.90 EUR', '100%', '1,315.92 EUR'],
    ]);
    await sees(page.locator('.value')).toEqual(['17,362.90 EUR', '11,932.90 EUR', '1,200.00 EUR']);
  });

  test('shows a loan in arrears with its agreement, schedule, payments and pay-off figure', async () => {
    const page = await open(`#/loan/${CAR_BANK}/${LATE}/1`);
    // A third of a month's interest has run since the last due day.
    await sees(page.locator('.value')).toEqual(['11,180.01 EUR', '11,032.90 EUR', '41']);
    await sees(region(page, 'Agreement').locator('dd')).toEqual([
      ...[`${LATE}`, 'Instalment loan', '1', '12,000.00 EUR', '2025-01-15'],
      ...['12,000.00 EUR on 2025-01-15', '12, equal, every month', '3,000.00 EUR'],
      ...['12%, follows the product', '0%', 'MONTH/12', 'even'],
      ...['fees, interest, principal', 'fills the next instalments'],
    ]);
    expect((await rowsOf(page, 'Schedule')).slice(0, 4).map((row) => row.join('|'))).toEqual([
      '1|2025-02-15|paid|709.64 EUR|120.00 EUR|829.64 EUR|829.64 EUR|',
      '2|2025-03-15|overdue|716.74 EUR|112.90 EUR|829.64 EUR|370.36 EUR|459.28 EUR',
      '3|2025-04-15|overdue|719.31 EUR|110.33 EUR|829.64 EUR||829.64 EUR',
      expect.stringMatching(/^4\|2025-05-15\|\|.*829.64 EUR\|\|$/),
    ]);
    await seesRows(page, 'Payments', (row) => row.toSpliced(2, 1)).toEqual([
      ['2025-03-15', 'collected', '257.46 EUR', '112.90 EUR', '370.36 EUR'],
      ['2025-02-15', 'collected', '709.64 EUR', '120.00 EUR', '829.64 EUR'],
    ]);
    await page.getByLabel('Pay-off figure on another day').fill('2025-05-15');
    await page.getByRole('button', { name: 'Show' }).click();
    await sees(page.locator('.note')).toEqual([
      'On 2025-05-15 it is 11,253.56 EUR, if nothing is paid until then.',
    ]);
    await goTo(page, `#/loan/${CAR_BANK}/${LATE}/1?day=2024-01-01`);
    await sees(page.getByRole('alert')).toEqual([
      expect.stringContaining("outside the loan's days"),
    ]);
    await region(page, 'Payments').getByRole('link').first().click();
    await region(page, 'What moved').waitFor();
  });

  test('opens 600 instalments at the next one, and reaches any page at once', async () => {
    const page = await open(`#/loan/${CAR_BANK}/${PUNCTUAL}/999`);
    const schedule = region(page, 'Schedule');
    await sees(schedule.getByRole('status')).toEqual(['49 to 72 of 600']);
    await schedule.getByLabel('From').selectOption({ index: 24 });
    await seesRows(page, 'Schedule', (row) => row[0]).toEqual([
      ...Array.from({ length: 24 }, (_, i) => `${577 + i}`),
      'All 600',
    ]);
    await sees(region(page, 'Payments').getByRole('status')).toEqual(['1 to 24 of 57']);
  });

  test('shows a write-off, and what is recovered', async () => {
    const page = await open(`#/borrower/${CAR_BANK}/${DEFAULTED}`);
    await seesRows(page, 'Loans', (row) => [row[2], row.at(-1)]).toEqual([
      ['written off', '300.00 EUR'],
      ['written off', '900.00 EUR'],
    ]);
    await follow(page, 'No. 1');
    await sees(page.locator('.note')).toEqual([
      expect.stringContaining('written off on 2025-04-25'),
    ]);
    await sees(page.locator('.value')).toEqual(['900.00 EUR', '1,000.00 EUR', '100.00 EUR']);
    await seesRows(page, 'Schedule', (row) => row[2]).toEqual(['written off', 'written off', '']);
    await goTo(page, `#/loan/${CAR_BANK}/${DEFAULTED}`);
    await sees(page.locator('.value')).toEqual(['300.00 EUR']);
  });

  test('leads from any account of a loan to it, and from no other account', async () => {
    const page = await open('#/members');
    const linksOf = async (accountId: bigint) => {
      await goTo(page, `#/account/${formatId(accountId)}`);
      await sees(page.locator('h1')).toEqual([`Account ${formatId(accountId)}`]);
      await region(page, 'Balances now').waitFor();
      return sees(page.locator('a[href^="#/borrower/"], a[href^="#/loan/"]'));
    };
    const { car, long, lostLine, guardId } = cars;
    await (await linksOf(car.account('current'))).toEqual([`${LATE}`]);
    await (await linksOf(guardId)).toEqual([]);
    await (await linksOf(lostLine.account('writtenOff'))).toEqual([`${DEFAULTED}`, 'No. 0']);
    await (await linksOf(car.account('overdue'))).toEqual([`${LATE}`, 'No. 1']);
    await (await linksOf(long.account('principal'))).toEqual([`${PUNCTUAL}`, 'No. 999']);
    await follow(page, 'No. 999');
    await sees(page.locator('h1')).toEqual([`Loan 999 of borrower ${PUNCTUAL}`]);
  });

  test('shows a lender the loans of their ledger, and a reader of another ledger none', async () => {
    await cluster.grant('token:lena', 'lender', { ledgers: [BANK] });
    const lender = await openAs('lena', `#/institution/${BANK}`);
    await lender.getByLabel('Party number').fill(NUMBER);
    await lender.getByRole('button', { name: 'Find' }).click();
    await sees(lender.locator('.value')).toEqual(['1,000.00 CNY', '1,027.00 CNY']);
    await goTo(lender, `#/loan-book/${BANK}`);
    await sees(lender.locator('.value').first()).toEqual(['1,000.00 CNY']);
    await goTo(lender, currentPath);
    await sees(lender.locator('.note')).toEqual([expect.stringContaining('lacks the role reader')]);

    await cluster.grant('token:tom', 'reader', { ledgers: [EUR] });
    const reader = await openAs('tom', `#/loan/${BANK}/${PARTY}`);
    await sees(reader.getByRole('alert')).toEqual([expect.stringContaining('token:tom may not')]);
    await find(reader, NUMBER);
    await sees(reader.locator('h1')).toEqual([`Account ${payer}`]);
    await find(reader, IBAN);
    await reader.getByText('No account and no transfer has this id or name.').waitFor();

    await cluster.grant('token:cody', 'reader', { codes: [{ first: 10, last: 10 }] });
    const limited = await openAs('cody', `#/find?value=${payee}`);
    await sees(limited.locator('h1')).toEqual([`Account ${payee}`]);
  });

  test.each([
    ['light', 1_280],
    ['dark', 390],
  ] as const)(
    'has no accessibility barrier in the %s, %i pixels wide',
    async (colorScheme, width) => {
      const page = await open('#/members', { colorScheme, viewport: { width, height: 800 } });
      const views = {
        [currentPath]: 'main:has(.names):has(table[aria-label=Blocks]) table[aria-label=Statement]',
        [`#/transfer/${noted}`]: 'section[aria-label=Note]',
        [`#/transfers?ledger=${EUR}`]: 'td[data-name=Note]',
        '#/institutions': 'table[aria-label=Institutions]',
        [`#/institution/${BANK}`]:
          'main:has(table[aria-label=Customers]) table[aria-label="Business days"]',
        [`#/borrower/${BANK}/${PARTY}`]: '.names',
        [`#/loan/${BANK}/${PARTY}`]: 'section[aria-label=Agreement]',
        [`#/borrower/${CAR_BANK}/${LATE}`]: 'table[aria-label=Loans]',
        [`#/loan/${CAR_BANK}/${LATE}/1?day=2025-05-01`]: 'p.note[role=status]',
        [`#/loan-book/${CAR_BANK}`]: 'table[aria-label="By days past due"]',
        [`#/loan/${CAR_BANK}/${PUNCTUAL}/999`]: '.pager select',
        [`#/loan/${CAR_BANK}/${DEFAULTED}/1`]: '.note.warn',
        [`#/balance-sheet/${BANK}`]: 'table[aria-label=Assets]',
        [`#/profit-and-loss/${BANK}`]: 'table[aria-label=Income]',
      };
      for (const [hash, sign] of Object.entries(views)) {
        await goTo(page, hash);
        await page.locator(sign).first().waitFor();
        expect(await barriersOf(page), hash).toEqual([]);
      }
    },
  );

  test("shows a statement as its holder's, without the bank's ids or an overdraft limit", async () => {
    const client = connect(defer, cluster.addresses);
    const current = await openCurrentAccount(client, 8n, BANK);
    await changeLimit(client, current, id(), 500_00n);
    const pay = (
      debitAccountId: bigint,
      creditAccountId: bigint,
      amount: bigint,
      partyName: string,
    ) =>
      client.transfer({
        id: id(),
        debitAccountId,
        creditAccountId,
        amount,
        ledger: BANK,
        code: 77,
        note: { partyName },
      });
    await pay(loan.institution.own('cash'), current.account, 10_00n, 'Payer');
    await pay(current.account, loan.institution.own('interestIncome'), 211_00n, 'Payer');
    const neighbour = (8n << 64n) | 1n;
    await client.createAccounts([{ id: neighbour, ledger: BANK, code: 200 }]);
    await claimName(client, { name: 'NEIGHBOUR', accountId: neighbour });
    await pay(neighbour, current.account, 1_00n, 'Holder');
    const page = await open(`#/account/${formatId(current.account)}`);
    await seesRows(page, 'Statement', (row) => row.slice(3, 7)).toEqual([
      ['NEIGHBOUR', '', '+1.00 CNY', '-200.00 CNY'],
      ['Interest income', '', '-211.00 CNY', '-201.00 CNY'],
      ['Cash', 'Payer', '+10.00 CNY', '10.00 CNY'],
      ['Overdraft limit', '', '(+500.00 CNY)', '0.00 CNY'],
    ]);
    const tiles = region(page, 'Balances now').locator('.value');
    await sees(tiles).toEqual([
      '-200.00 CNY',
      '300.00 CNY',
      '500.00 CNY',
      '511.00 CNY',
      '211.00 CNY',
    ]);
  });

  test("lists an institution whose control records can't be read", async () => {
    const { institution } = await newBank(connect(defer, cluster.addresses), 9);
    await institution.controlRecords.enter(institution.firstDay, 'x', timeZoneEntries('Nowhere'));
    const page = await open('#/institutions');
    await seesRows(page, 'Institutions').toContainEqual(['Ledger 9', '9', '', '', "can't be read"]);
  });
});
