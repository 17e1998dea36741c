import type { Browser, Page } from 'playwright-core';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { openDeposit, openLoan } from '../../bank/index.ts';
import { blockAccount, blockAmount, formatId, id, TransferFlag } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { SAVINGS, startBanks, TERMS } from '../bank-setup.ts';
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
import { forFile } from './support/defer.ts';

const IBAN = 'DE89370400440532013000';
const SHOP = 'DE02120300000000202051';
const defer = forFile();
const port = (await freePorts(1))[0]!;
const { client, newBank } = await startBanks({ consolePorts: [port] });
const bank = await newBank([TERMS, SAVINGS], { name: 'minibank', currency: 'EUR' });
const { institution } = bank;
const ledger = institution.ledger.number;
const [{ party, accountId }, shop] = [
  await bank.customer(2_500_00n, 1, IBAN),
  await bank.customer(0n, 2, SHOP),
];
await openDeposit(institution, { party, number: 1, product: SAVINGS.product, amount: 1_000_00n });
await openLoan(institution, { party, product: 1, margin: 0, dueDate: 1, limit: 500_00n });
await bank.pay(accountId, shop.accountId, 12_00n);
await bank.pay(accountId, shop.accountId, 49_99n, {
  note: { text: 'Running shoes', reference: 'INV-17' },
});
await bank.pay(accountId, shop.accountId, 80_00n, {
  flags: TransferFlag.pending,
  note: { text: 'Hotel' },
});
await client.createAccounts([blockAccount(ledger)]);
await client.transfer(
  blockAmount({ id: id(), accountId, ledger, amount: 1_000_00n, reason: 'Court order' }),
);
await bank.close(1);
await bank.work();

let browser: Browser;
beforeEach(({ skip }) => skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? ''));
beforeAll(async () => {
  if (WITHOUT_BROWSER === null) browser = await startBrowser(defer);
});
const open = (hash: string) =>
  openPage(browser, `http://127.0.0.1:${port}/${hash}`, { timezoneId: 'UTC' });
const seesRows = (page: Page, name: string) =>
  expect.poll(async () => (await rowsOf(page, name)).map((row) => row.join(' | ')), POLLING);
const row = (pattern: RegExp) => expect.stringMatching(pattern);

test('finds a payment by customer, amount and day, and names the other party', async () => {
  const page = await open('#/transfers');
  const search = async (customer: string, amount: string, from: string, to = from) => {
    await page.locator('input[name=customer]').fill(customer);
    await page.getByLabel('Amount').fill(amount);
    await page.getByLabel('First day').fill(from);
    await page.getByLabel('Last day').fill(to);
    await page.getByRole('button', { name: 'Find payments' }).click();
  };
  const [yesterday, today] = [1, 0].map((days) =>
    new Date(Date.now() - days * 86_400_000).toISOString().slice(0, 10),
  );
  await search('DE89 3704 0044 0532 0130 00', '49.99', yesterday!, today);
  await seesRows(page, 'Statement').toEqual([row(new RegExp(`${SHOP}.*Running shoes.*49\\.99`))]);
  expect(await barriersOf(page)).toEqual([]);
  await search(`${party}`, '49.99', '2020-01-07');
  await page.getByText('No payment has this amount on these days.').first().waitFor();
  await search(IBAN, '49.9999', '');
  await page.getByText(/is not an amount/).waitFor();
});

test("shows what is available, the holds and blocks, and leads to all of the customer's accounts", async () => {
  const page = await open(`#/account/${IBAN}`);
  await sees(region(page, 'Balances now')).toEqual([row(/Available 358\.01 EUR/)]);
  await seesRows(page, 'Open holds').toEqual([row(new RegExp(`${SHOP}.*Hotel.*80\\.00`))]);
  await seesRows(page, 'Blocks').toEqual([row(/1,000\.00.*Court order/)]);
  await page
    .getByRole('link', { name: formatId(party), exact: true })
    .first()
    .click();
  await seesRows(page, 'Deposits').toEqual([row(/36%.*1,000\.00/)]);
  await region(page, 'Deposits').getByRole('link').first().click();
  await sees(page.locator('main')).toEqual([row(/2\.00 EUR.*Closing today pays.*1,002\.00 EUR/)]);
  expect(await barriersOf(page)).toEqual([]);
});

test('hides transfers of 0 until they are asked for, and leads from a report to its accounts', async () => {
  const page = await open('#/transfers');
  const isZero = (text: string) => / 0\.00 EUR$/.test(text);
  await seesRows(page, 'Transfers').toSatisfy(
    (all: string[]) => all.length > 5 && !all.some(isZero),
  );
  await goTo(page, '#/transfers?all=1');
  await seesRows(page, 'Transfers').toSatisfy((all: string[]) => all.some(isZero));
  await goTo(page, `#/institution/${ledger}`);
  await page
    .getByRole('link', { name: /balance sheet/i })
    .first()
    .click();
  await page.getByRole('link', { name: '2020 Deposits' }).click();
  await seesRows(page, 'Accounts').toEqual([row(/2020 Deposits.*1,000\.00/)]);
});
