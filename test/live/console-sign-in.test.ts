import { spawn, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { Browser, Page } from 'playwright-core';
import { beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { Ledger } from '../../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster, u128 } from '../../server/api/access/testing/cluster.ts';
import { JwtVerifier } from '../../server/api/access/tokens.ts';
import { issueServer } from '../../server/system/tls/issue.ts';
import { pemOf } from '../../server/system/tls/pem.ts';
import {
  barriersOf,
  goTo,
  openPage,
  POLLING,
  sees,
  startBrowser,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import { forFile } from './support/defer.ts';
import { IdentityProvider } from './support/identity-provider.ts';

const MISSING = spawnSync('oauth2-proxy', ['--version']).error
  ? 'there is no oauth2-proxy on PATH'
  : WITHOUT_BROWSER;
/** The browser does not know the CA of the test. */
const TRUSTING = { ignoreHTTPSErrors: true };
/** In a large directory, people are in enough groups to make their cookies about 10 KB. */
const GROUPS = ['tellers', ...Array.from({ length: 180 }, (_, i) => hash('md5', `${i}`))];

const defer = forFile();
let cluster: GuardedCluster;
let browser: Browser;
let provider: IdentityProvider;
let providerPort: number;
let consolePorts: number[];
let home: string;

/** Starts the proxy on the shipped files, with this machine's addresses and folder. */
async function startProxy(edit = (text: string) => text): Promise<string> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const [config, alpha] = ['oauth2-proxy.cfg', 'alpha.yaml'].map((name) => {
    const text = readFileSync(new URL(`../../deploy/oauth2-proxy/${name}`, import.meta.url), 'utf8')
      .replaceAll('/etc/oauth2-proxy', cluster.pki.folder)
      .replace(/console\.bank\.example|0\.0\.0\.0:443/g, address)
      .replaceAll('id.bank.example', `127.0.0.1:${providerPort}`)
      .replace(
        /(?:ledger\.bank\.example|10\.0\.0\.(\d)):7426/g,
        (_, id = 1) => `127.0.0.1:${consolePorts[id - 1]}`,
      );
    expect(text).not.toMatch(/https:\/\/(?!127\.0\.0\.1:)/);
    writeFileSync(cluster.path(name), edit(text));
    return cluster.path(name);
  });
  const proxy = spawn('oauth2-proxy', ['--config', config!, '--alpha-config', alpha!], {
    env: { PATH: process.env.PATH, SSL_CERT_FILE: cluster.pki.caFile },
  });
  defer(() => void proxy.kill('SIGKILL'));
  let log = '';
  for (const out of [proxy.stdout, proxy.stderr]) out.on('data', (bytes) => (log += bytes));
  const { request } = await browser.newContext(TRUSTING);
  const ping = () =>
    request.get(`https://${address}/ping`).then(
      (answer) => answer.text(),
      () => log,
    );
  await vi.waitFor(async () => expect(await ping()).toBe('OK'), POLLING);
  return `https://${address}`;
}

beforeAll(async () => {
  if (MISSING !== null) return;
  browser = await startBrowser(defer);
  [providerPort, ...consolePorts] = (await freePorts(4)) as [number, ...number[]];
  const tokenIssuer = `https://127.0.0.1:${providerPort}/realms/staff`;
  cluster = await GuardedCluster.start(3, { consolePorts, access: { tokenIssuer } });
  defer(() => cluster.remove());
  await cluster.grant('cert:app', 'writer');
  await cluster.grant('group:tellers', 'reader', { ledgers: [978] });
  await cluster.grant('group:ops', 'operator');
  const accounts = [1, 2].map((id) => ({ id: u128(id), ledger: 978, code: 4710 + id }));
  await (await cluster.as('cert:app')).call(Ledger.method.createAccounts, { accounts });

  const pair = issueServer(cluster.pki.ca, ['127.0.0.1']);
  cluster.pki.writePair('console', pair);
  for (const name of ['client-secret', 'cookie-secret'])
    writeFileSync(cluster.path(name), hash('md5', name));
  provider = new IdentityProvider(tokenIssuer, cluster.provider);
  const server = createServer(
    pemOf(pair),
    (request, response) => void provider.answer(request, response),
  );
  await once(server.listen(providerPort, '127.0.0.1'), 'listening');
  defer(() => void server.close());
  home = await startProxy();
});
beforeEach(({ skip }) => {
  skip(MISSING !== null, MISSING ?? '');
  provider.claims = { groups: GROUPS };
});

async function giveName(page: Page, user: string): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.keyboard.press('Enter');
}

async function signIn(user: string, url: string): Promise<Page> {
  const page = await openPage(browser, url, TRUSTING);
  await page.getByRole('button', { name: 'Sign in with' }).click();
  await giveName(page, user);
  return page;
}

const shows = (page: Page, text: string) => page.locator('main').getByText(text).first().waitFor();

test('a teller follows a link, is led back to it whenever the sign-in ends, and signs out', async () => {
  const page = await signIn('tom', `${home}/#/account/1`);
  await shows(page, '4711');
  await sees(page.locator('.viewer')).toEqual(['You are token:tom']);

  await page.context().clearCookies();
  await giveName(page, 'tom');
  await shows(page, '4711');

  // Now the token expires, while the proxy's session lasts.
  const check = Reflect.get(JwtVerifier.prototype, 'check');
  const expiry = vi.spyOn(JwtVerifier.prototype, 'check');
  onTestFinished(() => expiry.mockRestore());
  expiry.mockImplementation(async function (this: JwtVerifier, ...given) {
    return { ...(await check.apply(this, given)), untilMs: 0 };
  });
  await page.waitForURL(/\/auth\?/);
  expiry.mockRestore();
  await giveName(page, 'tom');
  await shows(page, '4711');

  await page.locator('.viewer').click();
  await shows(page, 'Sign out');
  expect(await barriersOf(page)).toEqual([]);
  await page.getByRole('link', { name: 'Sign out' }).click();
  await page.getByRole('button', { name: 'Sign in with' }).waitFor();
  expect(provider.signOuts).toBe(1);
});

test('a token that the servers refuse gets their reason, and one without the group no books', async () => {
  provider.claims = { aud: 'another' };
  const page = await signIn('eve', `${home}/#/account/1`);
  await shows(page, 'is not for the audience ledger');
  provider.claims = { groups: ['choir'] };
  await page.getByRole('link', { name: 'Sign in again' }).click();
  await giveName(page, 'eve');
  await shows(page, 'token:eve lacks the role reader');
});

test('a renewed token brings new groups without a new sign-in', async () => {
  const eager = await startProxy((text) => text.replace('"2m"', '"1s"'));
  const page = await signIn('tom', `${eager}/#/account/1`);
  await shows(page, '4711');
  provider.claims = { groups: ['choir'] };
  await shows(page, 'token:tom lacks the role reader');
});

test('a proxy may change the host, redirect calls, and know one server only', async () => {
  const other = await startProxy((text) =>
    text
      .replace('id: page,', 'id: page, passHostHeader: false,')
      .replace(/^api_routes.*/m, 'skip_provider_button = true')
      .replace(/.*rewriteTarget.*/g, ''),
  );
  const page = await openPage(browser, other, TRUSTING);
  for (const user of ['tom', 'tim']) {
    await giveName(page, user);
    await sees(page.locator('.viewer')).toEqual([`You are token:${user}`]);
    await page.context().clearCookies();
  }
});

test("the polls of operators who share the proxy's connections don't fill the access log", async () => {
  provider.claims = { groups: ['ops'] };
  const pages = [await signIn('olga', home), await signIn('otto', home)];
  for (let i = 0; i < 4; i += 1)
    for (const page of pages)
      await page.waitForResponse(`**/*:${consolePorts[1]}/api/Console/GetFigures`);
  const folder = cluster.path('data-2/access-log/calls');
  const log = readdirSync(folder).map((name) => readFileSync(`${folder}/${name}`, 'utf8'));
  expect(log.join('').match(/Console\/GetFigures/g)).toHaveLength(2);
});

test('the page sees all servers through the proxy, and goes on when its own stops', async () => {
  const page = await signIn('tom', home);
  await sees(page.locator('.server .badge')).toEqual(['up', 'up', 'up']);
  await cluster.stop(1);
  await sees(page.locator('.server .badge')).toEqual(['lost', 'up', 'up']);
  await goTo(page, '/account/2');
  await shows(page, '4712');
});
