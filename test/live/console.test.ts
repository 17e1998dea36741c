import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import {
  accountId,
  type EvenkeelClient,
  formatAmount,
  formatId,
  id,
  type NewTransfer,
  pending,
  post,
  voidOf,
} from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { consoleUrlOf } from '../../live/cluster/cluster-plan.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { runPage } from '../../sim/report/page/page.ts';
import { reportOf } from '../../sim/report/report.ts';
import { failover } from '../../sim/report/testing/failover.ts';
import {
  barriersOf,
  goTo,
  openPage,
  POLLING,
  region,
  rowsOf,
  sees,
  startBrowser,
  textsOf,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import { connect, UNITS } from './support/cluster.ts';
import { forFile, tempFolder } from './support/defer.ts';

const BUDGET = { timeout: 120_000 };
const EUR = 978;
/** A name is its owner's text, and must not become markup. */
const POINTS = { number: 7, currency: '<img src=x onerror=alert(1)>', scale: 18 };
const MOST = 2n ** 128n - 1n;
const LONG_ROWS = 10_000;

const defer = forFile();
const folder = tempFolder(defer);
let cluster: LocalCluster;
let client: EvenkeelClient;
let browser: Browser;
/** Alice and Bob live in different units. */
let alice: bigint;
let bob: bigint;
const [busy, shop, rich, mint] = [11n, 12n, 13n, 14n];
const [paid, posted, voided, held, postId] = [id(), id(), id(), id(), id()];
/** Only the first payment was booked when this second ended. */
let earlierMs: number;
let epoch: number;

const transfer = (
  debitAccountId: bigint,
  creditAccountId: bigint,
  amount: bigint,
  more = {},
): NewTransfer => ({
  id: id(),
  debitAccountId,
  creditAccountId,
  amount,
  ledger: EUR,
  code: 1,
  ...more,
});

async function book(...transfers: NewTransfer[]): Promise<void> {
  expect((await client.createTransfers(transfers)).filter(({ ok }) => !ok)).toEqual([]);
}

async function fillBooks(): Promise<void> {
  await client.createLedger(POINTS);
  alice = accountId(await client.partyIn(1));
  bob = accountId(await client.partyIn(2));
  await client.createAccounts([
    ...[alice, bob].map((one) => ({ id: one, ledger: EUR, code: 10, userData64: 4711n })),
    ...[busy, shop].map((one) => ({ id: one, ledger: EUR, code: 20 })),
    ...[rich, mint].map((one) => ({ id: one, ledger: POINTS.number, code: 30 })),
  ]);
  await book(transfer(bob, alice, 123_456_789n, { id: paid, userData64: 4711n }));
  earlierMs = Date.now();
  await book(transfer(mint, rich, MOST, { ledger: POINTS.number }));
  for (let from = 0; from < LONG_ROWS; from += 5_000) {
    await book(
      ...Array.from({ length: 5_000 }, (_, i) => transfer(shop, busy, BigInt(from + i + 1))),
    );
  }
  await until(
    'the next second',
    2_000,
    () => Math.floor(Date.now() / 1_000) > Math.floor(earlierMs / 1_000),
  );
  const holds = [posted, voided, held].map((one, i) =>
    pending(transfer(alice, bob, 1_000n * BigInt(i + 1), { id: one })),
  );
  for (const one of [
    ...holds,
    post(holds[0]!, { id: postId, amount: 750n }),
    voidOf(holds[1]!, { id: id() }),
  ])
    await book(one);
  ({ epoch } = await client.trialBalance());
}

beforeEach(({ skip }) => skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? ''));
beforeAll(async () => {
  if (WITHOUT_BROWSER !== null) return;
  const dataDir = join(folder, 'data');
  cluster = await LocalCluster.create({
    dataDir,
    units: UNITS,
    zones: 3,
    consoles: true,
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  defer(() => cluster.stop());
  [browser] = await Promise.all([startBrowser(defer), cluster.start()]);
  client = connect(defer, cluster.addresses);
  await fillBooks();
}, BUDGET.timeout);

const open = (hash: string, options?: BrowserContextOptions, server = 1) =>
  openPage(browser, `${consoleUrlOf(cluster.server(server).plan)}${hash}`, options);
const accountPath = (account: bigint) => `#/account/${formatId(account)}`;
const euros = (minor: bigint) => `${formatAmount(minor, 2).replace(/\B(?=(\d{3})+\.)/g, ',')} EUR`;
const seesRows = (page: Page, name: string, pick = (row: string[]): unknown => row) =>
  expect.poll(async () => (await rowsOf(page, name)).map(pick), POLLING);

/** Waits until the page names the leaders that this server does, and gives them. */
async function sameLeaders(page: Page, server: number): Promise<number[]> {
  const asked = connect(onTestFinished, [cluster.server(server).address]);
  let leaders: number[] = [];
  await until('page and API to name the same leaders', POLLING.timeout, async () => {
    leaders = (await asked.topology()).units.map(({ leaderServerId }) => leaderServerId);
    const shown = (await rowsOf(page, 'Units')).map((row) =>
      Number(/server (\d+)/.exec(row[1]!)?.[1]),
    );
    return shown.join() === leaders.join();
  });
  return leaders;
}

function reportFile(): string {
  const judged = {
    hypothesis: 'It <b>holds</b> & "stays".',
    bounds: { availability: 0.99 },
    again: 'x',
  };
  const file = join(folder, 'report.html');
  writeFileSync(
    file,
    `${runPage(reportOf(failover(), judged))}<script>document.title = 'ran'</script>`,
  );
  return file;
}

describe('the console', BUDGET, () => {
  test('shows the cluster, its members, ledgers and trial balance as the API tells them', async () => {
    const page = await open('');
    await sees(page.locator('.heading .badge')).toEqual(['healthy']);
    expect(await page.locator('.banner').count()).toBe(0);
    await sees(page.locator('.zone h3')).toEqual(['hz1', 'hz2', 'sh1']);
    await sameLeaders(page, 1);
    await cluster.seal(POLLING.timeout);
    const twoZones = expect.stringMatching(/^\d \((\w+)\), \d \((?!\1)\w+\).* at \d/);
    await seesRows(page, 'Units', (row) => row.at(-1)).toEqual(new Array(UNITS).fill(twoZones));

    await goTo(page, '#/members');
    await seesRows(page, 'Servers', (row) => row.slice(0, 6)).toEqual(
      cluster.servers.map((one) => [
        `${one.id}`,
        one.zone,
        'up',
        one.address,
        one.plan.config.consoleListen,
        `${UNITS}`,
      ]),
    );
    await goTo(page, '#/ledgers');
    await seesRows(page, 'Ledgers', (row) => row.slice(0, 3)).toEqual(
      (await client.ledgers()).map(({ number, currency, scale }) => [
        `${number}`,
        currency,
        `${scale}`,
      ]),
    );
    expect(await page.locator('img').count()).toBe(0);

    const { ledgers } = await client.trialBalance(epoch, { ledger: EUR });
    await goTo(page, '#/trial-balance');
    await page.getByLabel('Epoch').selectOption(`${epoch}`);
    await page.getByRole('button', { name: 'Show' }).click();
    const sums = ['debitsPosted', 'creditsPosted', 'debitsPending', 'creditsPending'] as const;
    await page.getByText('As the units have booked it').first().click();
    for (const [name, codes] of [
      ['Ledger 978 (EUR)', ledgers[0]!.settled!],
      ['Ledger 978 (EUR) as booked', ledgers[0]!.codes],
    ] as const) {
      await seesRows(page, name, (row) => row.slice(2)).toEqual([
        ...codes.map((code) => sums.map((sum) => euros(code[sum]))),
        sums.map((sum) => euros(codes.reduce((all, code) => all + code[sum], 0n))),
      ]);
    }
    await goTo(page, '#/trial-balance?epoch=999');
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('no epoch 999 yet')]);
  });

  test('shows an account now and earlier, what became of its transfers, and finds by user data', async () => {
    const page = await open(accountPath(alice));
    const [account] = await client.lookupAccounts([alice]);
    const { creditsPosted, debitsPosted } = account!;
    await sees(region(page, 'Balances now').locator('.value')).toEqual(
      [creditsPosted - debitsPosted, creditsPosted, debitsPosted].map(euros),
    );
    await seesRows(page, 'Statement', (row) => [row[2], ...row.slice(4)]).toEqual([
      ['void', '(-20.00 EUR)', '1,234,560.39 EUR', '-30.00 EUR'],
      ['post', '-7.50 EUR', '1,234,560.39 EUR', '-50.00 EUR'],
      ['pending', '(-30.00 EUR)', '1,234,567.89 EUR', '-60.00 EUR'],
      ['pending, voided', '(-20.00 EUR)', '1,234,567.89 EUR', '-30.00 EUR'],
      ['pending, posted', '(-10.00 EUR)', '1,234,567.89 EUR', '-10.00 EUR'],
      ['booked', '+1,234,567.89 EUR', '1,234,567.89 EUR', ''],
    ]);
    const time = new Date(earlierMs).toISOString().slice(0, 19).replace(/:00$/, '');
    await page.getByLabel('Time (UTC)').fill(time);
    await page.getByRole('button', { name: 'Show' }).click();
    await sees(region(page, 'Balances at a time').locator('.value')).toEqual([
      '1,234,567.89 EUR',
      '1,234,567.89 EUR',
      '0.00 EUR',
    ]);
    await seesRows(page, 'Statement', (row) => row[2]).toEqual(['booked']);
    await page.getByRole('table', { name: 'Statement' }).getByTitle(formatId(bob)).click();
    await sees(page.locator('h1')).toEqual([`Account ${formatId(bob)}`]);

    await goTo(page, `#/find?value=${posted}`);
    await sees(page.locator('.value')).toEqual(['10.00 EUR', '7.50 EUR']);
    await sees(region(page, 'What moved').getByRole('link')).toEqual(
      [alice, bob, postId].map(formatId),
    );
    await goTo(page, '#/find?by=64&value=4711');
    await seesRows(page, 'Accounts', (row) => row[4]).toSatisfy(
      (all: string[]) => all.sort().join() === '-1,234,560.39 EUR,1,234,560.39 EUR',
    );
    await seesRows(page, 'Transfers', (row) => row[5]).toEqual(['1,234,567.89 EUR']);

    await goTo(page, accountPath(rich));
    await sees(page.locator('.value').first()).toEqual([
      `340,282,366,920,938,463,463.374607431768211455 ${POINTS.currency}`,
    ]);
    await goTo(page, '#/account/404');
    await sees(page.locator('.note')).toEqual(['There is no such account.']);
    await goTo(page, '#/find?by=32&value=4294967296');
    await sees(page.getByRole('alert')).toEqual([
      expect.stringContaining('not a whole number below 2^32'),
    ]);
  });

  test('lists accounts and the latest transfers, by ledger and page, and leads to each', async () => {
    const page = await open('#/accounts');
    await seesRows(page, 'Accounts').toHaveLength(6);
    await page.getByLabel('Ledger').selectOption(`${POINTS.number}`);
    await page.getByRole('button', { name: 'Show newest' }).click();
    await seesRows(page, 'Accounts', (row) => row[2]).toEqual(['7', '7']);
    expect(await page.locator('img').count()).toBe(0);
    await page.getByRole('link', { name: `${rich}`, exact: true }).click();
    await sees(page.locator('h1')).toEqual([`Account ${rich}`]);

    await page.getByRole('link', { name: 'Transfers' }).click();
    const amounts = () => seesRows(page, 'Transfers', (row) => row[5]);
    const counted = (from: number, length: number) =>
      Array.from({ length }, (_, i) => euros(BigInt(from - i)));
    await amounts().toEqual([
      ...['20.00 EUR', '7.50 EUR', '30.00 EUR', '20.00 EUR', '10.00 EUR'],
      ...counted(LONG_ROWS, 20),
    ]);
    await page.getByRole('button', { name: 'Next' }).click();
    await amounts().toEqual(counted(LONG_ROWS - 20, 25));
    await page.getByRole('button', { name: 'Show newest' }).click();
    await page.getByTitle(formatId(postId)).click();
    await sees(page.locator('h1')).toEqual([`Transfer ${formatId(postId)}`]);
    // This one lies behind more transfers of another ledger than one call looks at.
    await goTo(page, `#/transfers?ledger=${POINTS.number}`);
    await amounts().toEqual([expect.stringMatching(/^340,282/)]);
    await goTo(page, '#/transfers?ledger=EUR');
    await sees(page.getByRole('alert')).toEqual([expect.stringContaining('not a whole number')]);
  });

  test('says which time it shows, and refuses an invalid one', async () => {
    const at = (time: string) => `${accountPath(alice)}?at=${time}`;
    const page = await open(at('2020-01-31T12:00Z'), { timezoneId: 'Europe/Berlin' });
    await sees(page.locator('.note')).toEqual([
      'The account was not open yet at 01/31/2020, 01:00:00.999 PM.',
    ]);
    await page.getByText('Nothing was booked until then.').waitFor();
    for (const time of ['2020-02-31T12:00', '2020-03-29T02:30']) {
      await goTo(page, at(time));
      await sees(page.getByRole('alert').first()).toEqual([`There is no such time as “${time}”.`]);
    }
  });

  test('has in its fields what the address asks, also after Back', async () => {
    const page = await open('#/find?by=64&value=4711');
    const [by, value] = [page.locator('select[name=by]'), page.locator('input[name=value]')];
    const fields = () => Promise.all([by.inputValue(), value.inputValue()]);
    await by.selectOption('32');
    await value.fill('5');
    await value.press('Enter');
    await page.getByText('No account has this user data.').waitFor();
    expect(await fields()).toEqual(['32', '5']);
    await page.goBack();
    await seesRows(page, 'Accounts').toHaveLength(2);
    expect(await fields()).toEqual(['64', '4711']);
  });

  test('pages through a statement of 10,000 rows, each once', async () => {
    const page = await open(accountPath(busy));
    await page.getByLabel('Rows').selectOption('1000');
    const status = page.locator('.pager [role=status]');
    const shown: string[][] = [];
    while (shown.length < LONG_ROWS) {
      if (shown.length > 0) await page.locator('.pager button').last().click();
      const range = [shown.length + 1, shown.length + 1_000].map((n) => n.toLocaleString('en-US'));
      await sees(status).toEqual([`${range.join(' to ')}, newest first`]);
      shown.push(...(await rowsOf(page, 'Statement')).map((row) => row.slice(4, 6)));
    }
    const told = await Array.fromAsync(client.statement(busy, { reversed: true, balances: true }));
    expect(shown).toEqual(
      told.map(({ amount, balances }) => [`+${euros(amount)}`, euros(balances!.creditsPosted)]),
    );
    await page.locator('.pager button').first().click();
    await sees(status).toEqual(['8,001 to 9,000, newest first']);
  });

  test.each([
    ['de-DE', 'Europe/Berlin', '1.234.567,89 EUR', /^\d\d\.\d\d\.\d{4}, \d\d:\d\d:\d\d,\d{3}$/],
    ['zh-CN', 'Asia/Shanghai', '1,234,567.89 EUR', /^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d\.\d{3}$/],
  ])('writes amounts and times in %s', async (locale, timezoneId, amount, time) => {
    const page = await open(`#/transfer/${paid}`, { locale, timezoneId });
    await sees(page.locator('.value')).toEqual([amount]);
    const [booked] = await textsOf(region(page, 'Details').locator('dd'));
    const { timestamp } = (await client.lookupTransfers([paid]))[0]!;
    expect(booked).toMatch(time);
    expect(booked).toContain(
      new Date(Number(timestamp / 1_000_000n)).toLocaleTimeString('en-GB', {
        timeZone: timezoneId,
      }),
    );
  });

  test("opens a drill's report as text, and refuses another file", async () => {
    const page = await open('#/drill');
    await page.getByLabel('File of the report').setInputFiles(reportFile());
    await sees(page.locator('article > p')).toEqual(['It <b>holds</b> & "stays".']);
    await sees(page.locator('article .heading .badge')).toEqual(['failed']);
    const { checks } = reportOf(failover(), {
      hypothesis: '',
      bounds: { availability: 0.99 },
      again: '',
    });
    await seesRows(page, 'Checks of zone-loss', (row) => [row[0], row[3]]).toEqual(
      checks.map(({ check, pass }) => [check, pass ? 'pass' : 'fail']),
    );
    expect(await page.getByRole('img').first().getAttribute('aria-label')).toMatch(
      /^answered: from 0 to [1-9]/,
    );
    expect(await page.title()).toBe('Drills · Evenkeel');
    await page.getByLabel('File of the report').setInputFiles(import.meta.filename);
    await sees(page.getByRole('alert')).toEqual([
      expect.stringContaining("This is not a drill's report"),
    ]);
  });

  test('is used by the keyboard alone', async () => {
    const page = await open('');
    await sees(page.locator('h1')).toEqual(['Cluster']);
    const focused = page.locator(':focus');
    const tabTo = async (text: string) => {
      for (let presses = 0; presses < 30; presses++) {
        await page.keyboard.press('Tab');
        if ((await textsOf(focused))[0] === text) return page.keyboard.press('Enter');
      }
      throw new Error(`the keyboard does not reach ${text}`);
    };
    await tabTo('Accounts');
    // The link has the same text, and keeps the focus until the new page takes it.
    await sees(page.locator('h1:focus')).toEqual(['Accounts']);
    for (const key of ['Tab', 'Tab', '1', '1', 'Enter']) await page.keyboard.press(key);
    await sees(focused).toEqual(['Account 11']);
    await seesRows(page, 'Statement').toHaveLength(25);
    await tabTo('Next');
    await sees(page.locator('.pager [role=status]')).toEqual(['26 to 50, newest first']);
    await sees(focused).toEqual(['Next']);
  });

  test.each([
    ['light', 1_280],
    ['dark', 360],
  ] as const)(
    'has no accessibility barrier in the %s, %i pixels wide',
    async (colorScheme, width) => {
      const page = await open('', { colorScheme, viewport: { width, height: 800 } });
      const views = {
        '#/': 'table[aria-label=Units]',
        [accountPath(alice)]: 'table[aria-label=Statement]',
        [accountPath(rich)]: 'td:has-text("340,282")',
        [`#/transfer/${posted}`]: 'section[aria-label=Details]',
        '#/find?by=64&value=4711': 'table[aria-label=Transfers]',
        '#/accounts': 'section[aria-label="Newest accounts"] table',
        '#/transfers': 'section[aria-label="Latest transfers"] table',
        '#/ledgers': 'table[aria-label=Ledgers]',
        '#/members': 'table[aria-label=Servers]',
        [`#/trial-balance?epoch=${epoch}`]: 'tfoot',
        '#/drill': 'article',
      };
      for (const [hash, sign] of Object.entries(views)) {
        await goTo(page, hash);
        if (hash === '#/drill')
          await page.getByLabel('File of the report').setInputFiles(reportFile());
        await page.locator(sign).first().waitFor();
        expect(await barriersOf(page), hash).toEqual([]);
      }
    },
  );

  test('shows a lost zone, and goes on with another server when that was its own', async () => {
    const page = await open('');
    const news = page.getByRole('log').locator('span:last-child');
    const value = (name: string) =>
      page.locator('.tiles > div', { hasText: name }).locator('.value');
    let isOver = false;
    const load = (async () => {
      while (!isOver) await book(transfer(shop, busy, 1n), transfer(bob, alice, 1n));
    })();
    onTestFinished(async () => {
      isOver = true;
      await load;
    });
    await sees(value('Transfers a second')).toEqual([expect.stringMatching(/^[1-9]/)]);
    await sees(value('Latency')).toEqual([expect.stringMatching(/^[\d.]+ m?s$/)]);
    await sees(page.locator('footer span').nth(1)).toEqual(['Reads go to server 1.']);
    await page.getByRole('img', { name: /^Server 1 leads unit/ }).waitFor();

    cluster.kill(1, 'SIGKILL', { hold: true });
    await sees(page.locator('.zone.lost h3')).toEqual(['hz1']);
    await sees(news).toContain('Zone hz1 is lost.');
    expect(await sameLeaders(page, 2)).not.toContain(1);
    await sees(news).toContainEqual(expect.stringMatching(/^Server [23] .* has taken over unit/));
    await sees(value('Transfers a second')).toEqual([expect.stringMatching(/^[1-9]/)]);
    await expect.poll(() => page.locator('.band').allTextContents(), POLLING).toContain('hz1 lost');
    await page.getByRole('button', { name: 'Pause' }).click();
    expect(await barriersOf(page)).toEqual([]);
    await goTo(page, `#/transfer/${paid}`);
    await sees(page.locator('.value')).toEqual(['1,234,567.89 EUR']);
    await sees(page.locator('footer span').nth(1)).toEqual(['Reads go to server 2.']);

    await goTo(page, '#/');
    await cluster.restart(1);
    await sees(news).toContain('Zone hz1 is back.');
    await sees(page.locator('.zone.lost')).toEqual([]);
  });

  test('shows that loss to a page that is opened afterwards, on the server that was lost', async () => {
    const page = await open('');
    await sees(page.getByRole('log').locator('span:last-child')).toSatisfy((lines: string[]) =>
      /hz1 is back.*has taken over.*hz1 is lost/.test(lines.join()),
    );
    expect(await page.locator('.band').allTextContents()).toContain('hz1 lost');
    expect(await page.locator('.axes').first().getAttribute('aria-label')).toMatch(/ to [1-9]/);
  });

  test('says first on every view that nothing is booked while most servers are gone', async () => {
    for (const server of [1, 2]) cluster.kill(server, 'SIGKILL', { hold: true });
    const page = await open('', { viewport: { width: 390, height: 844 } }, 3);
    for (const hash of ['#/', '#/accounts', '#/members', '#/drill']) {
      await goTo(page, hash);
      await sees(page.locator('main > :first-child')).toEqual([
        expect.stringMatching(
          /^The bank books nothing.* servers 1 and 2 cannot be reached.* docs\/operate\/troubleshoot\.md#most-servers-are-gone/,
        ),
      ]);
    }
    expect(await barriersOf(page)).toEqual([]);
    await Promise.all([1, 2].map((server) => cluster.restart(server)));
    await sees(page.locator('.banner')).toEqual([]);
    await goTo(page, '#/');
    await sees(page.getByRole('log').locator('span:last-child')).toContain(
      'All units can commit again.',
    );
  });

  test('goes on when its server hangs, and says so when all have ended', async () => {
    const page = await open('#/members', {}, 3);
    await seesRows(page, 'Servers', (row) => row[2]).toEqual(['up', 'up', 'up']);
    cluster.kill(3, 'SIGSTOP');
    await goTo(page, `#/transfer/${paid}`);
    await sees(page.locator('.value')).toEqual(['1,234,567.89 EUR']);
    for (const server of cluster.servers) cluster.kill(server.id, 'SIGKILL', { hold: true });
    await sees(page.getByRole('alert')).toEqual([
      expect.stringMatching(/^No server answers\. What you see is out of date/),
    ]);
  });
});
