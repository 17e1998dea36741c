import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type EvenkeelClient, id } from '../../client/index.ts';
import {
  parseCheckpoint,
  parsePolicy,
  verifyCheckpoint,
} from '../../ledger/audit/bundle/verify.mjs';
import type { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { until } from '../../live/until.ts';
import { AuditStore, storeFile } from '../../server/audit/log/store.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const BUDGET_MS = 180_000;
const WAIT_MS = 20_000;
const ACCOUNTS = 20;
const LOGS = Array.from({ length: UNITS + 1 }, (_, log) => log);
const account = (n: number) => (BigInt(1 + (n % ACCOUNTS)) << 64n) | 1n;

/** Books one transfer after the other, over all units, until told to stop. */
function load(client: EvenkeelClient): { stop(): Promise<void> } {
  let isStopped = false;
  const work = async () => {
    for (let n = 0; !isStopped; n += 1) {
      const parties = { debitAccountId: account(n), creditAccountId: account(n * 3 + 1) };
      if (parties.debitAccountId === parties.creditAccountId) continue;
      await client.transfer({ id: id(), ...parties, amount: 1n, ledger: 978, code: 1 });
    }
  };
  const done = work();
  return {
    stop: () => {
      isStopped = true;
      return done;
    },
  };
}

/**
 * The newest checkpoints that a server has, by log; all must be signed as the policy says, by the
 * newest key.
 */
function checkpointsOf(cluster: LocalCluster, server: number, policyText: string) {
  const all = parsePolicy(Buffer.from(policyText));
  const newest = new Map(all.logs.map((key) => [key.name, key]));
  const policy = { ...all, logs: [...newest.values()] };
  const { folder } = cluster.server(server);
  const checked = LOGS.map(async (log) => {
    const { name } = policy.logs[log]!;
    const firstKey = policyText.split(/\s/).find((word) => word.startsWith(`${name}+`))!;
    const store = AuditStore.openToRead(storeFile(join(folder, 'data'), log), firstKey);
    try {
      const note = store.newestCheckpoint()?.note;
      if (note === undefined) return { size: 0, root: '' };
      const checkpoint = parseCheckpoint(Buffer.from(note));
      await verifyCheckpoint(checkpoint, policy);
      return { size: checkpoint.size, root: Buffer.from(checkpoint.root).toString('hex') };
    } finally {
      store.close();
    }
  });
  return Promise.all(checked);
}

test(
  'checkpoints of two zones come each second, through crashes and lost stores, and end with all that was booked',
  async () => {
    const folder = tempFolder(onTestFinished);
    const cluster = await startCluster(onTestFinished, folder);
    const policy = readFileSync(join(folder, 'policy.txt'), 'utf8');
    const addresses = cluster.addresses;
    const client = connect(onTestFinished, addresses);
    const accounts = Array.from({ length: ACCOUNTS }, (_, n) => account(n));
    await client.createAccounts(accounts.map((id) => ({ id, ledger: 978, code: 1 })));
    const status = () => run(onTestFinished, ['status', '--servers', addresses.join()]);
    const sizes = async (server: number) =>
      (await checkpointsOf(cluster, server, policy)).map(({ size }) => size);
    /** Checks only the units' logs, because the log of epochs grows only with seals. */
    const grown = async (server: number) => {
      const before = await sizes(server);
      await until(`server ${server} to have newer checkpoints`, WAIT_MS, async () =>
        (await sizes(server)).every((size, log) => log === 0 || size > before[log]!),
      );
    };
    const booking = load(client);
    await grown(1);
    await grown(2);

    // Whatever is gone or damaged follows from the books once more.
    cluster.kill(3, 'SIGKILL', { hold: true });
    await until('server 3 to end', WAIT_MS, () => cluster.server(3).pid === null);
    const stores = join(cluster.server(3).folder, 'data', 'audit');
    for (const name of readdirSync(stores)) {
      if (/^(unit-[12]|epochs)\./.test(name)) rmSync(join(stores, name));
    }
    for (const name of ['unit-2.sqlite', 'epochs.sqlite']) {
      writeFileSync(join(stores, name), 'no database, whatever its name says');
    }
    const policyFile = join(folder, 'policy.txt');
    writeFileSync(policyFile, policy.replace(/^witness sh1.*\n/m, ''));
    await cluster.restart(3);
    await until('the policy to name a server that was missing', WAIT_MS, () =>
      Promise.resolve(readFileSync(policyFile, 'utf8') === policy),
    );
    await until('server 3 to open its logs', WAIT_MS, async () => {
      try {
        return (await sizes(3)).every((size, log) => log === 0 || size > 0);
      } catch {
        return false;
      }
    });
    await grown(3);
    await until('all to be well again', WAIT_MS, async () => (await status()).code === 0);

    // What nobody else can sign stays without a checkpoint, and is told.
    const lonely = connect(onTestFinished, [addresses[0]!]);
    await booking.stop();
    const last = load(lonely);
    cluster.kill(2, 'SIGKILL', { hold: true });
    cluster.kill(3, 'SIGKILL', { hold: true });
    await until('server 1 to say that checkpoints are missing', WAIT_MS, async () =>
      /server 1: the audit log of .* has had no checkpoint for/.test((await status()).stdout),
    );
    await Promise.all([cluster.restart(2), cluster.restart(3)]);
    await grown(1);
    await last.stop();

    const audit = (command: string) =>
      run(onTestFinished, ['audit', command, '--servers', addresses.join()]);
    expect(await audit('rotate-keys')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('no_secret: the secret file ends with line 1'),
    });
    const secretFile = join(folder, 'audit-secret.txt');
    const [firstSecret, nextSecret] = [readFileSync(secretFile), `${'7'.repeat(64)}\n`];
    // The file of another cluster has a next line too.
    writeFileSync(secretFile, `${'6'.repeat(64)}\n${nextSecret}`);
    expect(await audit('rotate-keys')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/other_secret: .*put the right file back/),
    });
    const logsWhy = (id: number) =>
      /other_secret.*audit secret file is unusable/.test(
        readFileSync(join(cluster.server(id).folder, 'server.log'), 'utf8'),
      );
    await until('a server to log the foreign secret', WAIT_MS, () => [1, 2, 3].some(logsWhy));
    writeFileSync(secretFile, firstSecret);
    appendFileSync(secretFile, nextSecret);
    expect(await audit('rotate-keys')).toMatchObject({ code: 0, stderr: '' });
    expect(await audit('rotate-keys')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/line 2, which already signs .* the last rotation is complete/),
    });
    const { stdout: newPolicy } = await audit('policy');
    const isTold = () => readFileSync(join(folder, 'policy.txt'), 'utf8') === newPolicy;
    await until('the new policy', WAIT_MS, isTold);

    // A server with the secret from before the rotation says so, also while nobody books.
    writeFileSync(secretFile, firstSecret);
    await cluster.restart(3);
    await until('server 3 to say that it lacks a secret', WAIT_MS, async () => {
      const { code, stdout } = await status();
      return code === 1 && /server 3: the audit log of unit 1: no_secret: .*copy/.test(stdout);
    });
    appendFileSync(secretFile, nextSecret);
    await until('the cluster to be well', WAIT_MS, async () => (await status()).code === 0);

    const booked = await client.lookupAccounts(accounts);
    await cluster.stop();
    const [one, two, three] = await Promise.all(
      [1, 2, 3].map((server) => checkpointsOf(cluster, server, newPolicy)),
    );
    expect(two).toEqual(one);
    expect(three).toEqual(one);
    expect(one![0]!.size).toBeGreaterThan(0);
    const transfers = booked.reduce((sum, { debitsPosted }) => sum + debitsPosted, 0n);
    const leaves = one!.slice(1).reduce((sum, { size }) => sum + size, 0);
    expect(leaves).toBeGreaterThan(Number(transfers));
  },
  BUDGET_MS,
);

test('the policy of a cluster with rights names a server that learns of grants late', async () => {
  const folder = tempFolder(onTestFinished);
  const links = [{ from: '*', to: 3, delayMs: 300 }];
  await startCluster(onTestFinished, folder, { links }, { administrators: ['ann'] });
  expect(parsePolicy(readFileSync(join(folder, 'policy.txt'))).witnesses.size).toBe(3);
});
