import type { Browser, Page } from 'playwright-core';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { TransferWord } from '../../ledger/layout.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { GrantLogging } from '../../proto/evenkeel/v1/access_pb.ts';
import { Ledger } from '../../proto/evenkeel/v1/ledger_pb.ts';
import { DAY_MS } from '../../proto/time.ts';
import { GuardedCluster, u128 } from '../../server/api/access/testing/cluster.ts';
import { TestProvider } from '../../server/api/access/testing/provider.ts';
import { UnitGateway } from '../../server/core/gateway/gateway.ts';
import { CROSSING_WORDS, CrossingWord } from '../../server/core/unit/open-crossings.ts';
import { issueClient, validFor } from '../../server/system/tls/issue.ts';
import { pemOf } from '../../server/system/tls/pem.ts';
import {
  barriersOf,
  goTo,
  openPage,
  region,
  rowsOf,
  sees,
  startBrowser,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import { forFile } from './support/defer.ts';

const BUDGET = { timeout: 120_000 };
/** The browser does not know the CA of the test. */
const TRUSTING = { ignoreHTTPSErrors: true };

const defer = forFile();
let cluster: GuardedCluster;
let browser: Browser;
let ports: number[];

beforeEach(({ skip }) => skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? ''));
beforeAll(async () => {
  if (WITHOUT_BROWSER !== null) return;
  browser = await startBrowser(defer);
  ports = await freePorts(3);
  cluster = await GuardedCluster.start(3, { consolePorts: ports });
  defer(() => cluster.remove());
  cluster.pki.writeServer(2, cluster.pki.ca, validFor(365, Date.now() - 356 * DAY_MS));
  await cluster.grant('cert:app', 'writer');
  await cluster.grant('cert:olga', 'operator');
  await cluster.grant('token:tom', 'reader', { ledgers: [978] });
  const accounts = [978, 840].map((ledger, i) => ({ id: u128(i + 1), ledger, code: 1 }));
  await (await cluster.as('cert:app')).call(Ledger.method.createAccounts, { accounts });
}, BUDGET.timeout);

async function give(page: Page, token: string): Promise<void> {
  await page.getByLabel('Token of your identity provider').fill(token);
  await page.getByRole('button', { name: 'Use it' }).click();
}

describe('with rights in force the console', BUDGET, () => {
  test('shows a browser on its own machine the cluster, and says what is hidden', async () => {
    const page = await openPage(browser, `http://127.0.0.1:${ports[0]}/#/account/1`);
    await sees(page.locator('.note')).toEqual([
      'Rights are in force, and local has no role, so the books are hidden. Give another name',
      'Accounts and transfers are hidden: local lacks the role reader. Give another name',
    ]);
    await page.getByRole('link', { name: 'Give another name' }).first().click();
    await sees(region(page, 'Give another name').getByRole('link')).toEqual([
      `https://127.0.0.1:${ports[0]}/`,
    ]);
    expect(await page.locator('input').count()).toBe(0);
  });

  test('knows a viewer by their certificate on all servers, and tells of one that ends soon', async () => {
    const { cert, key } = pemOf(issueClient(cluster.pki.ca, 'olga'));
    const origins = ports.map((port) => `https://127.0.0.1:${port}`);
    const clientCertificates = origins.map((origin) => ({
      origin,
      cert: Buffer.from(cert),
      key: Buffer.from(key),
    }));
    const page = await openPage(browser, origins[0]!, { ...TRUSTING, clientCertificates });
    await sees(page.locator('.viewer')).toEqual(['You are cert:olga']);
    await sees(page.locator('.server .badge')).toEqual(['up', 'up', 'up']);
    await sees(region(page, 'Units').locator('.note')).toEqual([
      'Checkpoints and who signed them are hidden: cert:olga lacks the role auditor. Give another name',
    ]);
    await page.getByRole('button', { name: 'List them now' }).click();
    await sees(region(page, 'Transfers in flight between units').getByRole('status')).toEqual([
      expect.stringMatching(/nothing was in flight/),
    ]);
    await sees(page.locator('.alerts li')).toEqual([
      expect.stringMatching(/^The certificate of server 2 expires in 9 days/),
    ]);
  });

  test('shows an operator the amounts on their way only in ledgers that they may read', async () => {
    // A real crossing is open for a moment only, so each unit reports one that stays.
    const listing = vi.spyOn(UnitGateway.prototype, 'openCrossings');
    onTestFinished(() => listing.mockRestore());
    listing.mockImplementation(({ unit }, done) => {
      const row = new Uint32Array(CROSSING_WORDS);
      row[CrossingWord.record + TransferWord.id] = unit;
      row[CrossingWord.record + TransferWord.ledger] = unit === 1 ? 978 : 840;
      row[CrossingWord.record + TransferWord.amount] = 4711;
      queueMicrotask(() => done(null, row));
      return { cancel: () => {} };
    });
    await cluster.grant('token:otto', 'operator');
    await cluster.grant('token:otto', 'reader', { ledgers: [978] });
    const page = await openPage(browser, `https://127.0.0.1:${ports[0]}/`, TRUSTING);
    await give(page, await cluster.provider.sign('otto'));
    await sees(page.locator('.server .badge')).toEqual(['up', 'up', 'up']);
    await page.getByRole('button', { name: 'List them now' }).click();
    await sees(region(page, 'Transfers in flight between units').getByRole('status')).toEqual([
      expect.stringContaining('47.11 EUR and amounts that you may not read (1) were in flight'),
    ]);
    const rows = await rowsOf(page, 'Transfers in flight');
    expect(rows.map((cells) => cells[2])).toEqual(['47.11 EUR', 'hidden']);
  });

  test('tells an auditor who booked a transfer on another server, and nobody else', async () => {
    await cluster.grant('token:clara', 'writer', { logging: GrantLogging.ON });
    for (const role of ['reader', 'auditor'] as const) await cluster.grant('token:ada', role);
    await cluster.grant('token:rita', 'reader');
    const [clara, app] = [await cluster.as('token:clara'), await cluster.as('cert:app')];
    const [ledger, code] = [840, 1];
    await app.call(Ledger.method.createAccounts, { accounts: [{ id: u128(3), ledger, code }] });
    const payment = { debitAccountId: u128(2), creditAccountId: u128(3), amount: u128(5) };
    for (const [i, sender] of [clara, app].entries()) {
      const transfers = [{ ...payment, id: u128(71 + i), ledger, code }];
      await sender.call(Ledger.method.createTransfers, { transfers });
    }
    const authorSeenBy = async (viewer: string, id: number) => {
      const page = await openPage(
        browser,
        `https://127.0.0.1:${ports[1]}/#/transfer/${id}`,
        TRUSTING,
      );
      await give(page, await cluster.provider.sign(viewer));
      await region(page, 'Details').getByText('Ledger', { exact: true }).waitFor();
      return page.locator('.facts div', { hasText: 'Booked by' }).locator('dd');
    };
    await sees(await authorSeenBy('ada', 71)).toEqual(['token:clara, by Ledger/CreateTransfers']);
    await sees(await authorSeenBy('ada', 72)).toEqual([expect.stringContaining('not logged')]);
    await sees(await authorSeenBy('rita', 71)).toEqual([]);
  });

  test('asks for a name, shows what its token may see, also by another server, and no longer', async () => {
    const page = await openPage(browser, `https://127.0.0.1:${ports[2]}/#/account/1`, TRUSTING);
    await sees(page.locator('h1')).toEqual(['Who are you?']);
    expect(await barriersOf(page)).toEqual([]);
    await give(page, await new TestProvider().sign('tom'));
    await sees(page.getByRole('alert')).toEqual([expect.stringMatching(/They say: .*token/)]);
    await give(page, await cluster.provider.sign('tom'));
    await sees(page.locator('.value')).toEqual(['0.00 EUR', '0.00 EUR', '0.00 EUR']);
    expect(
      await page.evaluate('localStorage.length + sessionStorage.length + document.cookie'),
    ).toBe('0');
    await goTo(page, '#/account/2');
    await sees(page.locator('.note')).toEqual([
      'token:tom sees only accounts in ledger 978. Others are hidden, as if they were not there.',
      'There is no such account.',
    ]);

    await goTo(page, '#/accounts');
    await sees(region(page, 'Newest accounts').getByRole('link')).toEqual(['1']);
    await sees(page.getByLabel('Ledger').locator('option')).toEqual(['all', '978 (EUR)']);
    await goTo(page, '#/accounts?ledger=840');
    await page.getByText('There are no accounts to show in this ledger.').waitFor();

    await cluster.stop(3);
    await goTo(page, '#/account/1');
    await sees(page.locator('.value')).toHaveLength(3);
    await cluster.revoke('token:tom', 'reader');
    await sees(page.locator('.value')).toEqual([]);
    await sees(page.locator('.note').last()).toEqual([
      expect.stringContaining('token:tom lacks the role reader'),
    ]);
  });
});
