import { cpSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { chain, id, pending, post } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import {
  balancesOf,
  expectAllOk,
  NO_OVERDRAFT,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';

const SERVERS = [1, 2, 3];

test('what only a diverged server has is salvaged, before and after its replacement', async () => {
  const root = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, join(root, 'bank'));
  const dataOf = (server: number): string => join(cluster.server(server).folder, 'data');
  const near = cluster.addresses.slice(0, 2);
  const evenkeel = async (line: string, code = 0): Promise<string> => {
    const end = await run(onTestFinished, [...line.split(' '), '--servers', near.join()]);
    expect(end.code, `${line}\n${end.stderr}${end.stdout}`).toBe(code);
    return code === 0 ? end.stdout : end.stdout + end.stderr;
  };
  const killAll = async (): Promise<void> => {
    for (const { id, pid } of cluster.servers) if (pid) cluster.kill(id, 'SIGKILL', { hold: true });
    await until('the servers to end', 10_000, () => cluster.servers.every(({ pid }) => !pid));
  };
  const start = (servers: number[]) => Promise.all(servers.map((one) => cluster.restart(one)));
  const client = connect(onTestFinished, near);
  await openBank(client);
  const { ann, bob } = await openPlaced(client, {
    ann: { unit: 1, flags: NO_OVERDRAFT, balance: 100n },
    bob: { unit: 2, balance: 1n },
  });
  await killAll();
  const snapshotOf = (server: number): string => join(root, `snapshot-${server}`);
  for (const server of SERVERS) cpSync(dataOf(server), snapshotOf(server), { recursive: true });

  // Only servers 1 and 3 run, so each commit is in the log of server 3.
  await start([1, 3]);
  const { eve } = await openPlaced(client, { eve: { unit: 3, balance: 5n } });
  const hold = pending(payment(ann, bob, 10n), 3_600);
  const noted = { ...payment(ann, eve, 20n), note: { text: 'rent' } };
  const [resent, reused] = [payment(ann, bob, 1n), payment(ann, bob, 2n)];
  const linked = chain([payment(ann, bob, 30n), payment(bob, eve, 7n)]);
  for (const transfers of [[hold, noted, resent, reused], linked, [post(hold, { id: id() })]])
    expectAllOk(await client.createTransfers(transfers));
  // Usually no later write records the commit of this unit's last entry.
  const { joe } = await openPlaced(client, { joe: { unit: 4, balance: 9n } });
  await killAll();
  for (const server of [1, 2]) {
    renameSync(dataOf(server), join(root, `gone-${server}`));
    renameSync(snapshotOf(server), dataOf(server));
  }
  await start([1, 2]);
  expectAllOk(await client.createTransfers([resent, { ...reused, amount: 3n }]));

  expect(await evenkeel(`salvage ${snapshotOf(3)}`)).toContain('nothing is lost');
  expect(await evenkeel(`salvage ${dataOf(1)}`, 1)).toContain('server_running');
  expect(await evenkeel(`salvage ${dataOf(3)} --bundle lost`, 2)).toContain('needs --report');
  const before = folderDigest(dataOf(3));
  const listed = await evenkeel(`salvage ${dataOf(3)}`);
  expect(listed).toMatch(/\d+ present, 9 missing, 1 different\n/);
  expect(listed).not.toMatch(/nothing is lost|warning/);
  expect(folderDigest(dataOf(3))).toEqual(before);

  const replace = `member replace 3 --config ${configFileOf(cluster.server(3).folder)} --background`;
  expect(await evenkeel(replace, 1)).toContain('data_present');
  await evenkeel(`${replace} --keep-data`);
  const name = readdirSync(dataOf(3)).find((one) => one.startsWith('former-server-3-'))!;
  const former = join(dataOf(3), name);
  expect(await evenkeel(`salvage ${former}`)).toBe(listed);

  const kept = folderDigest(former);
  await evenkeel(`salvage ${former} --book`, 1);
  const all = await evenkeel(`salvage ${former} --book --include-logged`, 1);
  expect(all).toContain('CHECK differs in amount');
  expect(all).toContain('\n1 for a person to decide');
  expect(await balancesOf(client, [ann, bob, eve, joe])).toEqual([36n, 38n, 32n, 9n]);
  const [found] = await client.lookupTransfers([noted.id], { notes: true });
  expect(found!.note).toMatchObject(noted.note);
  expect(folderDigest(former)).toEqual(kept);
});
