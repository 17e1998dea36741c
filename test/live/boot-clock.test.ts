import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { dateIn } from '../../bank/basics/dates.ts';
import { closeEndedDays, formatDay, Institution } from '../../bank/index.ts';
import { id, pending, post } from '../../client/index.ts';
import { parseNote } from '../../ledger/audit/note.ts';
import { DAY_MS, HOUR_MS } from '../../proto/time.ts';
import { AuditStore, storeFile } from '../../server/audit/log/store.ts';
import { newBank, TERMS } from '../bank-setup.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const LEDGER = 7001;

/** Runs `start`, and gives the processes that it starts at once a clock that is `days` ahead. */
function withClockAhead(days: number, start: () => void): void {
  const code = `const now = Date.now; Date.now = () => now() + ${days * DAY_MS};`;
  vi.stubEnv('NODE_OPTIONS', `--import=data:text/javascript,${encodeURIComponent(code)}`);
  start();
  vi.unstubAllEnvs();
}

/** Returns the times, in ms, of the cosignatures on a server's newest checkpoint of unit 1. */
function cosignedMs(folder: string, policy: string): number[] {
  const firstKey = policy
    .split('\n')
    .filter((line) => line.startsWith('log '))[1]!
    .slice(4);
  const store = AuditStore.openToRead(storeFile(join(folder, 'data'), 1), firstKey);
  try {
    const note = store.newestCheckpoint()?.note;
    return (note === undefined ? [] : parseNote(note).signatures)
      .filter(({ signature }) => signature.length === 72)
      .map(({ signature }) => 1_000 * Number(Buffer.from(signature).readBigUInt64BE()));
  } finally {
    store.close();
  }
}

test('a server that starts 40 days ahead, beside one other, closes no day and expires no hold', async () => {
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), {}, { units: 1 });
  const client = connect(onTestFinished, cluster.addresses);
  // It is about noon in this time zone, so no day ends during the test.
  const west = new Date().getUTCHours() - 12;
  const timeZone = `Etc/GMT${west < 0 ? '' : '+'}${west}`;
  const today = dateIn(timeZone, Date.now());
  const firstDay = formatDay(today);
  const terms = [{ ...TERMS, from: firstDay }];
  const bank = await newBank(client, LEDGER, { firstDay, timeZone, terms });
  const [payer, payee] = [await bank.customer(100n), await bank.customer(100n)];
  const accounts = { debitAccountId: payer.accountId, creditAccountId: payee.accountId };
  const payment = { ...accounts, amount: 1n, ledger: LEDGER, code: 99 };
  const hold = pending({ id: id(), ...payment }, 7 * 86_400);
  expect((await client.transfer(hold)).ok).toBe(true);

  // The remote server stops first, so that its log is not the longer one, and the fast server leads.
  const [fast, second, remote] = [cluster.server(1), cluster.server(2), cluster.server(3)];
  await remote.end();
  expect((await client.transfer({ id: id(), ...payment })).ok).toBe(true);
  await Promise.all([fast.end(), second.end()]);
  withClockAhead(40, () => fast.restart());
  remote.restart();
  await Promise.all([fast.ready(), remote.ready()]);

  const ofFast = connect(onTestFinished, [fast.address]);
  const { timestamp } = await ofFast.transfer({ id: id(), ...payment });
  expect(Math.abs(Number(timestamp / 1_000_000n) - Date.now())).toBeLessThan(HOUR_MS);
  const { units, timeMs } = await ofFast.topology();
  expect(units[0]!.leaderServerId).toBe(fast.id);
  expect(Math.abs(timeMs! - Date.now())).toBeLessThan(HOUR_MS);
  const institution = await Institution.load(ofFast, bank.institution.ledger);
  expect(await closeEndedDays([institution])).toEqual({ closed: [], refusals: new Map() });
  expect(await institution.today()).toBe(today);
  expect((await ofFast.transfer(post(hold, { id: id() }))).ok).toBe(true);

  const policy = await run(onTestFinished, ['audit', 'policy', '--servers', fast.address]);
  const signedMs = () => cosignedMs(fast.folder, policy.stdout);
  const sinceMs = Number(timestamp / 1_000_000_000n + 1n) * 1_000;
  await expect
    .poll(
      async () => {
        await ofFast.transfer({ id: id(), ...payment });
        return Math.max(...signedMs());
      },
      { timeout: 60_000, interval: 500 },
    )
    .toBeGreaterThanOrEqual(sinceMs);
  expect(Math.max(...signedMs())).toBeLessThan(Date.now() + HOUR_MS);

  const status = async () =>
    (await run(onTestFinished, ['status', '--servers', fast.address])).stdout;
  await expect
    .poll(status, { timeout: 60_000 })
    .toMatch(/server 1 has a clock that is .* ahead of/);
});
