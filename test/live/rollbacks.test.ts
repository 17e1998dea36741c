import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { NewTransfer } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { until } from '../../live/until.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { expectAllOk, openBank, openPlaced, payment } from './support/placed-accounts.ts';

const WAIT_MS = 60_000;

async function startBank() {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, join(root, 'bank'), {}, { metrics: true });
  const client = connect(onTestFinished, cluster.addresses);
  await openBank(client);
  const { ann, bob } = await openPlaced(client, { ann: { unit: 1 }, bob: { unit: 2 } });
  const dataOf = (id: number) => join(cluster.server(id).folder, 'data');
  const configOf = (id: number) => configFileOf(cluster.server(id).folder);
  const evenkeel = async (line: string, code = 0): Promise<string> => {
    const end = await run(onTestFinished, line.split(' '));
    expect(end.code, `${line}\n${end.stderr}${end.stdout}`).toBe(code);
    return end.stdout + end.stderr;
  };
  const seenEnd = (id: number, by: number): number =>
    JSON.parse(readFileSync(join(dataOf(by), 'histories.json'), 'utf8'))[id]?.logEnd ?? 0;
  let snapshots = 0;
  return {
    cluster,
    client,
    dataOf,
    configOf,
    evenkeel,
    /** Books 20 payments, and waits until server `by` has stored that server `id` has grown. */
    async pay(id: number, by: number): Promise<NewTransfer[]> {
      const payments = Array.from({ length: 20 }, () => payment(ann, bob, 1n));
      expectAllOk(await client.createTransfers(payments));
      const before = seenEnd(id, by);
      await until('a later state to be stored', WAIT_MS, async () => {
        expectAllOk(await client.createTransfers([payment(bob, ann, 1n)]));
        return seenEnd(id, by) > before;
      });
      return payments;
    },
    found: async (payments: NewTransfer[]) =>
      (await client.lookupTransfers(payments.map(({ id }) => id))).length,
    /** Copies a running server's folder at one instant. */
    async snapshot(id: number): Promise<string> {
      const copy = join(root, `snapshot-${++snapshots}`);
      cluster.kill(id, 'SIGSTOP');
      await sleep(20);
      cpSync(dataOf(id), copy, { recursive: true, verbatimSymlinks: true });
      cluster.kill(id, 'SIGCONT');
      return copy;
    },
    restore(id: number, snapshot: string): void {
      rmSync(dataOf(id), { recursive: true });
      cpSync(snapshot, dataOf(id), { recursive: true, verbatimSymlinks: true });
    },
    async kill(...ids: number[]): Promise<void> {
      for (const id of ids) cluster.kill(id, 'SIGKILL', { hold: true });
      await until('servers to end', WAIT_MS, () => ids.every((id) => !cluster.server(id).pid));
    },
    start: (...ids: number[]) => Promise.all(ids.map((id) => cluster.restart(id))),
    /** Starts a server that can't become ready, and waits until it listens. */
    async launch(id: number): Promise<void> {
      cluster.server(id).restart();
      const alone = connect(onTestFinished, [cluster.server(id).address]);
      await until(`server ${id}`, WAIT_MS, () => alone.topology().then(Boolean, () => false));
    },
    get: async (id: number, path: string) =>
      (await fetch(`http://${cluster.server(id).plan.config.metricsListen}${path}`)).text(),
  };
}

test('a restored server is refused whichever starts first, and stays out when that peer is gone', async () => {
  const bank = await startBank();
  const snapshot = await bank.snapshot(1);
  await bank.pay(1, 3);
  await bank.kill(3);
  const payments = await bank.pay(1, 2);
  await bank.kill(1, 2);
  bank.restore(1, snapshot);
  // Each start after a crash may begin a new log segment, and so lengthen the log.
  await bank.launch(1);
  await bank.kill(1);
  const exit = bank.evenkeel(`server --config ${bank.configOf(1)}`, 1);
  await bank.launch(3);
  expect(await exit).toMatch(/disk_replaced: server 3 refuses this one: .*member replace 1/);
  await bank.kill(3);
  expect(await bank.evenkeel(`server --config ${bank.configOf(1)}`, 1)).toContain('disk_replaced');
  await bank.start(2, 3);
  expect(await bank.found(payments)).toBe(20);
});

test('a clone is refused, and the original goes on', async () => {
  const bank = await startBank();
  const dataDir = await bank.snapshot(1);
  const payments = await bank.pay(1, 2);
  const { pid } = bank.cluster.server(1);
  const [listen, peerListen] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const { metricsListen: _, ...config } = JSON.parse(readFileSync(bank.configOf(1), 'utf8'));
  const file = join(bank.cluster.server(1).folder, 'clone.json');
  writeFileSync(file, JSON.stringify({ ...config, dataDir, listen, peerListen }));
  expect(await bank.evenkeel(`server --config ${file}`, 1)).toContain('If it is a clone');
  expect(bank.cluster.server(1).pid).toBe(pid);
  await bank.kill(1, 3);
  await bank.start(1);
  expect(await bank.found(payments)).toBe(20);
});

test('servers that are all restored from different moments go on once they are readmitted', async () => {
  const bank = await startBank();
  const readmit = (id: number, of = id) => `member readmit ${id} --config ${bank.configOf(of)}`;
  const snapshots = new Map<number, string>();
  snapshots.set(3, await bank.snapshot(3));
  await bank.pay(3, 2);
  snapshots.set(1, await bank.snapshot(1));
  const payments = await bank.pay(1, 2);
  snapshots.set(2, await bank.snapshot(2));
  await bank.kill(1, 2, 3);
  for (const [id, snapshot] of snapshots) bank.restore(id, snapshot);
  await bank.launch(2);
  expect(await bank.evenkeel(readmit(2), 1)).toContain('not_refused');
  expect(await bank.evenkeel(readmit(1, 3), 2)).toContain('belongs to server 3');
  for (const id of [3, 1]) {
    const exit = await bank.evenkeel(`server --config ${bank.configOf(id)}`, 1);
    expect(exit).toContain(`member readmit ${id}`);
    expect(JSON.parse(await bank.evenkeel(`${readmit(id)} --json`))).toEqual({ serverId: id });
    await bank.start(id);
  }
  expect(await bank.found(payments)).toBe(20);
  await bank.kill(1);
  await bank.start(1);
  const servers = `--servers ${bank.cluster.addresses.join()}`;
  await until('a healthy cluster', WAIT_MS, () =>
    bank.evenkeel(`status ${servers}`).then(Boolean, () => false),
  );
});

test('what no peer could protect is kept in quarantine, raises an alert, and is salvaged', async () => {
  const bank = await startBank();
  await bank.kill(3);
  await bank.pay(1, 2);
  const snapshot = await bank.snapshot(1);
  const payments = await bank.pay(1, 2);
  await bank.kill(1, 2);
  bank.restore(1, snapshot);
  await bank.start(1, 3);
  expect(await bank.found(payments)).toBe(0);

  await bank.launch(2);
  await expect
    .poll(() => bank.get(2, '/readyz'), { timeout: WAIT_MS })
    .toContain('history_diverged');
  for (const id of [1, 3]) {
    await expect
      .poll(() => bank.get(id, '/metrics'), { timeout: WAIT_MS })
      .toContain('evenkeel_history_diverged{peer="2"} 1');
  }
  const servers = `--servers ${[1, 3].map((id) => bank.cluster.server(id).address).join()}`;
  const status = await bank.evenkeel(`status ${servers}`, 1);
  expect(status).toContain('history_diverged');
  expect(status).not.toContain('corrupt');
  const later = await bank.pay(1, 3);
  const reader = connect(
    onTestFinished,
    [2, 1, 3].map((id) => bank.cluster.server(id).address),
  );
  const watched = new Set<bigint>();
  for await (const event of reader.watch({ unit: 1 })) {
    if ('transfer' in event) watched.add(event.transfer.id);
    if (watched.has(later.at(-1)!.id)) break;
  }
  expect(payments.filter(({ id }) => watched.has(id))).toEqual([]);
  const backup = `backup ${tempFolder(onTestFinished)} --wait 2`;
  expect(await bank.evenkeel(`${backup} --servers ${bank.cluster.server(2).address}`, 1)).toMatch(
    /unavailable: .*ask another/,
  );
  expect(await bank.get(2, '/metrics')).not.toMatch(/^evenkeel_corruptions_total.* [1-9]/m);

  await bank.kill(2);
  expect(existsSync(join(bank.dataOf(2), 'diverged'))).toBe(true);
  await bank.evenkeel(`salvage ${bank.dataOf(2)} --book --include-logged ${servers}`);
  expect([await bank.found(payments), await bank.found(later)]).toEqual([20, 20]);
  await bank.evenkeel(
    `member replace 2 --config ${bank.configOf(2)} --keep-data --background ${servers}`,
  );
  await expect
    .poll(() => bank.get(1, '/metrics'), { timeout: WAIT_MS })
    .not.toMatch(/^evenkeel_history_diverged.* 1$/m);
});
