import { expect, onTestFinished, test } from 'vitest';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { consoleUrlOf } from '../../live/cluster/cluster-plan.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import {
  barriersOf,
  openPage,
  rowsOf,
  sees,
  startBrowser,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import { tempFolder } from './support/defer.ts';

const UNITS = 256;
const PAGE_ROWS = 16;

test('the console shows 256 units, on a phone too', { timeout: 240_000 }, async ({ skip }) => {
  skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? '');
  const dataDir = tempFolder(onTestFinished);
  const cluster = await LocalCluster.create({
    dataDir,
    units: UNITS,
    zones: 1,
    consoles: true,
    command: SERVER_COMMAND,
    overrides: { consensus: TOLERANT },
  });
  onTestFinished(() => {
    // Kill the server, because sealing and closing 256 units' books would take longer than the
    // test.
    cluster.kill(1, 'SIGKILL', { hold: true });
    return cluster.stop();
  });
  const [browser] = await Promise.all([startBrowser(onTestFinished), cluster.start()]);
  const page = await openPage(browser, consoleUrlOf(cluster.server(1).plan), {
    viewport: { width: 360, height: 740 },
  });
  await page.getByRole('img', { name: 'Server 1 leads 256 units' }).waitFor();
  expect(await page.locator('.units .leads').count()).toBe(UNITS);

  await sees(page.locator('main > :first-child')).toEqual([
    expect.stringMatching(/^This bank has no accounts yet\..* evenkeel account create 1 /),
  ]);

  const rows: string[][] = [];
  while (rows.length < UNITS) {
    if (rows.length > 0) await page.locator('.pager button').last().click();
    await sees(page.locator('.pager [role=status]')).toEqual([
      `${rows.length + 1} to ${rows.length + PAGE_ROWS} of 256`,
    ]);
    rows.push(...(await rowsOf(page, 'Units')).map((row) => row.slice(0, 2)));
  }
  expect(rows).toEqual(Array.from({ length: UNITS }, (_, i) => [`${i + 1}`, 'server 1 (hz1)']));
  await page.getByRole('button', { name: 'Pause' }).click();
  expect(await barriersOf(page)).toEqual([]);
});
