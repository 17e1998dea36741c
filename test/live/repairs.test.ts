import { existsSync, lstatSync, readFileSync, realpathSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import Sqlite from 'better-sqlite3';
import { expect, onTestFinished, test } from 'vitest';
import { whenAllowed } from '../../bench/on-cluster.ts';
import {
  drawTransfer,
  type Load,
  loadAtRate,
  loadCount,
  openLoad,
} from '../../bench/runner/load.ts';
import type { EvenkeelClient } from '../../client/index.ts';
import { booksFilesOf, verifyFiles } from '../../live/checks/books-files.ts';
import { ServerViews } from '../../live/checks/views.ts';
import { pinnedClientsOf } from '../../live/cluster/clients.ts';
import { ZONES } from '../../live/cluster/cluster-plan.ts';
import type { LocalServer } from '../../live/cluster/local-server.ts';
import { until } from '../../live/until.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { filesWith } from './support/erased.ts';
import { Installation, PREVIOUS_RELEASE, whyNoRelease } from './support/releases.ts';

const WAIT_MS = 90_000;
/** Once the books are synced the log lets go of what they hold: every two seconds. */
const COMPACTED_MS = 5_000;
const logKeepBytes = 2 ** 20;

const logOf = ({ folder }: LocalServer) => readFileSync(join(folder, 'server.log'), 'utf8');
const isCopied = (file: string) => existsSync(file) && lstatSync(file).isSymbolicLink();

async function bookNotes(client: EvenkeelClient, load: Load, name: string) {
  const transfers = Array.from({ length: 16 }, (_, i) => ({
    ...drawTransfer(load),
    note: { reference: `${name}-${i}`, text: `Rent of ${name}` },
  }));
  expect((await client.createTransfers(transfers)).filter(({ ok }) => !ok)).toEqual([]);
  return transfers.map(({ id }) => id);
}

test("a new server fetches its units' snapshots in parallel from a follower, through kills and an erasure", async () => {
  const limits = { logKeepBytes, snapshotBytesPerSecond: 2 ** 20 };
  const dataDir = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, dataDir, { limits });
  const client = connect(onTestFinished, cluster.addresses);
  const load = await openLoad([client], { accounts: 400, batch: 4_000 });
  const erased = await bookNotes(client, load, 'Erika');
  await bookNotes(client, load, 'Konrad');
  await loadCount(load, 120_000);
  await sleep(COMPACTED_MS);

  const joiner = (await cluster.startJoiners([ZONES[1]!]))[0]!;
  await whenAllowed(() => client.addServer(joiner.member));
  const own = pinnedClientsOf(cluster).at(-1)!;
  const isUnderWay = async () => {
    const { units } = await own.topology().catch(() => ({ units: [] }));
    const under = units.filter(({ snapshot }) => (snapshot?.secondsLeft ?? 0) > 0);
    for (const { snapshot, leaderServerId } of under.length === UNITS ? under : []) {
      // Servers 1 and 2 are in the new one's city.
      expect(snapshot!.fromServerId).toBe(3 - leaderServerId);
      expect(snapshot!.bytesPerSecond).toBeLessThan(limits.snapshotBytesPerSecond);
    }
    return under.length === UNITS;
  };
  await until('all units to be under way', WAIT_MS, isUnderWay);
  const status = await run(onTestFinished, ['status', '--servers', cluster.addresses.join()]);
  expect(status.stdout).toMatch(
    /server 4 fetches the books of unit 1 from server [12]: [\d.]+ kB\/s, about \d+ s left/,
  );
  await client.eraseNotes(erased);
  for (const id of [joiner.id, 2]) {
    cluster.kill(id, 'SIGKILL');
    await sleep(4_000);
  }
  await until('the snapshots', WAIT_MS, () => booksFilesOf(joiner, UNITS).every(isCopied));
  await new ServerViews(cluster).untilCaughtUp(WAIT_MS);
  await until('the erasure', WAIT_MS, () => filesWith('Erika', joiner).length === 0);
  expect(filesWith('Konrad', joiner)).not.toEqual([]);
  expect(logOf(joiner)).toContain('received the sorted runs');
  // The new server signs the same roots, which it has computed from its own rows.
  await cluster.seal(WAIT_MS);
  await cluster.stop();
  expect(filesWith('Erika', joiner)).toEqual([]);
  expect(verifyFiles(cluster)).toEqual([]);
}, 300_000);

test('a server finds a corrupt block in the background, reports it, and fetches the unit again', async () => {
  const limits = { booksCheckMs: 12_000, snapshotBytesPerSecond: 2 ** 20 };
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), { limits });
  const client = connect(onTestFinished, cluster.addresses);
  const load = await openLoad([client], { accounts: 400, batch: 4_000 });
  await loadCount(load, 120_000);
  await new ServerViews(cluster).untilCaughtUp(WAIT_MS);
  const victim = cluster.server((await client.topology()).units[0]!.leaderServerId);
  const file = booksFilesOf(victim, UNITS)[0]!;
  const database = new Sqlite(file);
  database.exec(`UPDATE transfer_row SET row = unhex('ff' || substr(hex(row), 3))
    WHERE timestamp = (SELECT timestamp FROM transfer_row ORDER BY 1 LIMIT 1 OFFSET 9)`);
  database.close();

  await until('the finding', WAIT_MS, () => logOf(victim).includes('the books are corrupt'));
  // The finding outlives the process.
  cluster.kill(victim.id, 'SIGKILL', { hold: true });
  const verified = await run(onTestFinished, ['verify-books', join(victim.folder, 'data')]);
  expect(verified.code).toBe(1);
  expect(verified.stdout).toMatch(/are inconsistent: .*unit-1.*unit 4 are consistent/s);
  await cluster.restart(victim.id);
  const status = await run(onTestFinished, ['status', '--servers', cluster.addresses.join()]);
  expect(status.stdout).toMatch(
    /has corrupt books of unit 1 \(.*transfer_row.*fails its checksum\)/,
  );
  expect(status.code).toBe(1);

  await until('the repair', WAIT_MS, async () => {
    await loadAtRate({ ...load, batch: 1 }, 50, 1);
    return isCopied(file);
  });
  await new ServerViews(cluster).untilCaughtUp(WAIT_MS);
  await until('a check of the new books', WAIT_MS, () =>
    existsSync(`${realpathSync(file)}-checked`),
  );
  await cluster.seal(WAIT_MS);
  await cluster.stop();
  expect(verifyFiles(cluster)).toEqual([]);
  const findings = cluster.servers.map(
    (server) => logOf(server).split('the books are corrupt').length - 1,
  );
  // Each of the victim's two processes says it once.
  expect(findings.toSorted((a, b) => a - b)).toEqual([0, 0, 2]);
});

test('books that are deleted come back and are reported, whether the server runs or not', async () => {
  const limits = { booksCheckMs: 4_000 };
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), { limits });
  const load = await openLoad([connect(onTestFinished, cluster.addresses)], {
    accounts: 40,
    batch: 100,
  });
  await loadCount(load, 1_000);
  const victim = cluster.server(1);
  const [first, second] = booksFilesOf(victim, UNITS) as [string, string];
  rmSync(first);
  await until('the repair', WAIT_MS, async () => {
    await loadAtRate({ ...load, batch: 1 }, 50, 1);
    return isCopied(first);
  });
  expect(logOf(victim)).toContain('unit-1.sqlite is missing');
  cluster.kill(victim.id, 'SIGKILL', { hold: true });
  for (const end of ['', '-wal', '-shm']) rmSync(second + end, { force: true });
  await cluster.restart(victim.id);
  await cluster.seal(WAIT_MS);
  await new ServerViews(cluster).untilCaughtUp(WAIT_MS);
  expect(logOf(victim)).toContain('unit-2.sqlite was empty or missing');
  await cluster.stop();
  expect(verifyFiles(cluster)).toEqual([]);
});

test.for([
  ['from', PREVIOUS_RELEASE, undefined],
  ['to', undefined, PREVIOUS_RELEASE],
])(
  'a snapshot goes %s a server of the previous release',
  async ([, senders, receiver], { skip }) => {
    const lack = whyNoRelease(PREVIOUS_RELEASE);
    skip(lack !== null, lack ?? '');
    const root = tempFolder(onTestFinished);
    const installation = new Installation(root, PREVIOUS_RELEASE);
    const settings = { limits: { logKeepBytes } };
    const cluster = await startCluster(onTestFinished, join(root, 'cluster'), settings, {
      command: installation.command,
    });
    installation.install(senders);
    if (senders === undefined) for (const id of [1, 2]) await cluster.restart(id);
    const load = await openLoad(pinnedClientsOf(cluster).slice(0, 2), {
      accounts: 400,
      batch: 4_000,
    });
    cluster.kill(3, 'SIGKILL', { hold: true });
    installation.install(receiver);
    await loadCount(load, 160_000);
    await sleep(COMPACTED_MS);
    await cluster.restart(3);
    await until('the snapshots', WAIT_MS, () =>
      booksFilesOf(cluster.server(3), UNITS).every(isCopied),
    );
    await new ServerViews(cluster).untilCaughtUp(WAIT_MS);
    await cluster.stop();
    expect(verifyFiles(cluster)).toEqual([]);
  },
);

test('a founder whose configuration names only itself repairs its books from servers that joined later', async () => {
  const cluster = await startCluster(
    onTestFinished,
    tempFolder(onTestFinished),
    {},
    { zones: 1, units: 1 },
  );
  const client = connect(onTestFinished, cluster.addresses);
  await client.createAccounts([{ id: 1n, ledger: 978, code: 1 }]);
  for (const { id, member } of await cluster.startJoiners(ZONES.slice(1))) {
    await whenAllowed(() => client.addZone(ZONES[id - 1]!));
    await whenAllowed(() => client.addServer(member));
  }
  await until('three voters', WAIT_MS, async () =>
    (await client.topology()).units.every(({ voters }) => voters.length === 3),
  );
  const founder = cluster.server(1);
  expect(
    JSON.parse(readFileSync(join(founder.folder, 'config.json'), 'utf8')).servers,
  ).toHaveLength(1);
  founder.restarts = 'never';
  await founder.end();
  const file = join(founder.folder, 'data/books/unit-1.sqlite');
  rmSync(`${file}-wal`, { force: true });
  truncateSync(file, 8_192);
  await cluster.restart(1);
  await until('new books', WAIT_MS, () => isCopied(file));
  expect(await client.lookupAccounts([1n])).toHaveLength(1);
});
