import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { accountId, id, pending, post } from '../../client/index.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const DAY_MS = 86_400_000;
const SOON = { timeout: 60_000 };

/**
 * Gives all processes that start from now on an adjustable clock. The returned function sets it
 * `days` ahead.
 */
function shiftedClocks(): (days: number) => void {
  const file = join(tempFolder(onTestFinished), 'clock');
  const code = `import { readFileSync } from 'node:fs'; const now = Date.now;
    Date.now = () => now() + Number(readFileSync(${JSON.stringify(file)}, "utf8"));`;
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(code)}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  return (days) => {
    writeFileSync(`${file}.new`, `${days * DAY_MS}`);
    renameSync(`${file}.new`, file);
  };
}

test.each([1, 3] as const)(
  '%i zones ignore a jump of all clocks, until they restart',
  async (zones) => {
    const folder = tempFolder(onTestFinished);
    const setClocks = shiftedClocks();
    const start = async () => {
      const cluster = await startCluster(onTestFinished, folder, {}, { zones, units: 1 });
      return { cluster, client: connect(onTestFinished, cluster.addresses) };
    };
    setClocks(0);
    let { cluster, client } = await start();
    const [a, b] = [accountId(), accountId()];
    await client.createAccounts([a, b].map((one) => ({ id: one, ledger: 978, code: 7 })));
    const payment = { debitAccountId: a, creditAccountId: b, amount: 1n, ledger: 978, code: 1 };
    const daysAhead = async () => {
      const { timestamp } = await client.transfer({ id: id(), ...payment });
      return Math.floor((Number(timestamp / 1_000_000n) - Date.now()) / DAY_MS + 0.5);
    };
    const hold = pending({ id: id(), ...payment }, 3_600);
    await client.transfer(hold);

    setClocks(10);
    expect(await daysAhead()).toBe(0);
    const { stdout } = await run(onTestFinished, ['status', '--servers', cluster.addresses.join()]);
    expect(stdout.match(/ignores its machine's clock, which has jumped/g)).toHaveLength(zones);
    expect((await client.transfer(post(hold, { id: id() }))).status).toBe('created');
    await cluster.stop();
    ({ cluster, client } = await start());
    expect(await daysAhead()).toBe(10);

    // Machines start with clocks that are behind their books, and may then jump as far as those.
    await cluster.stop();
    setClocks(0);
    ({ cluster, client } = await start());
    setClocks(20);
    expect(await daysAhead()).toBe(10);
    setClocks(9);
    await expect.poll(async () => (await client.topology()).clockJumpMs, SOON).toBe(0);
  },
);
