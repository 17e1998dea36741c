import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { delimiter, join } from 'node:path';
import {
  type Browser,
  type BrowserContextOptions,
  chromium,
  type Locator,
  type Page,
} from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import type { Defer } from './defer.ts';

/** Polling options with a timeout that is long enough for a busy machine. */
export const POLLING = { timeout: 30_000, interval: 50 };

const CHROMIUM = (process.env.PATH ?? '')
  .split(delimiter)
  .flatMap((folder) => ['chromium', 'chromium-browser'].map((name) => join(folder, name)))
  .find((file) => existsSync(file));

/** Tests of the console are skipped for this reason, or run if it is null. */
export const WITHOUT_BROWSER = CHROMIUM === undefined ? 'there is no chromium on PATH' : null;

const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export async function startBrowser(defer: Defer): Promise<Browser> {
  const browser = await chromium.launch({ executablePath: CHROMIUM!, args: QUIET });
  defer(() => browser.close());
  return browser;
}

/** Opens a page that fails the test if it throws, breaks its policy, or reaches beyond loopback. */
export async function openPage(
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await browser.newContext({ locale: 'en-US', timezoneId: 'UTC', ...options });
  const page = await context.newPage();
  page.setDefaultTimeout(POLLING.timeout);
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(error.message));
  page.on(
    'console',
    (message) => /Content Security|Trusted/.test(message.text()) && faults.push(message.text()),
  );
  page.on(
    'request',
    (request) => /^https?:\/\/127\.0\.0\.1:/.test(request.url()) || faults.push(request.url()),
  );
  onTestFinished(async () => {
    await context.close();
    expect(faults).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/** Goes to another view of the page that is open, as a link does. */
export async function goTo(page: Page, hash: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(hash)}`);
}

/** Gives the text of each element, with all kinds of space as plain ones. */
export async function textsOf(elements: Locator): Promise<string[]> {
  return (await elements.allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
}

export function sees(elements: Locator) {
  return expect.poll(() => textsOf(elements), POLLING);
}

/** Gives the cells of a table's body and foot, row by row. */
export function rowsOf(page: Page, name: string): Promise<string[][]> {
  const table = JSON.stringify(`table[aria-label=${JSON.stringify(name)}] > :not(thead) > tr`);
  return page.evaluate(
    `[...document.querySelectorAll(${table})].map((row) => [...row.cells].map((cell) => cell.textContent.replace(/\\s+/g, ' ')))`,
  );
}

export function region(page: Page, name: string): Locator {
  return page.locator(`section[aria-label=${JSON.stringify(name)}]`);
}

/**
 * Lists what keeps somebody from using the page as it is now: axe's findings, and a width too
 * great.
 */
export async function barriersOf(page: Page): Promise<string[]> {
  if (await page.evaluate('window.axe === undefined')) {
    await page.evaluate(
      readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'),
    );
  }
  return page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => [
    ...violations.map(({ id, nodes }) => id + ': ' + nodes[0].html),
    ...[document.documentElement, ...(innerWidth < 1000 ? document.querySelectorAll('.scroll') : [])]
      .filter((box) => box.scrollWidth > box.clientWidth)
      .map((box) => 'scrolls sideways: ' + (box.ariaLabel ?? 'the page')),
  ])`);
}
