import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { Log } from '../../server/core/log/log.ts';
import { NodeDisk } from '../../server/system/files/disk.ts';
import { promote } from '../../tools/promote/promote.ts';
import { booksFileOf, identityIn, metaOf } from '../../tools/promote/stopped-folder.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { folderDigest } from './support/folder-digest.ts';
import { EUR, expectAllOk, idIn, payment } from './support/placed-accounts.ts';
import { freePortRange } from './support/ports.ts';

const UNITS = 4;
const LOOKUP_IDS = 1_000;

async function evenkeel(line: string, env = {}): Promise<string> {
  const end = await run(onTestFinished, line.split(' '), env);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

function connect(port: number): EvenkeelClient {
  const client = new EvenkeelClient({ addresses: [0, 1, 2].map((i) => `127.0.0.1:${port + i}`) });
  onTestFinished(() => client.close());
  return client;
}

async function up(root: string, port: number): Promise<Command> {
  const command = new Command(onTestFinished, ['up', '--data', root, '--port', `${port}`]);
  await command.says('stdout', /Ctrl-C stops all three/, 90_000);
  return command;
}

async function stop(command: Command): Promise<void> {
  command.signal('SIGTERM');
  await command.ended;
}

/** Starts `up` under `survive city`, with an account in each unit. */
async function openBank() {
  const [root, port] = [join(tempFolder(onTestFinished), 'bank'), await freePortRange(33)];
  const servers = await up(root, port);
  await evenkeel(`survive city --servers 127.0.0.1:${port}`);
  const client = connect(port);
  const accounts = await Promise.all(Array.from({ length: UNITS }, (_, i) => idIn(client, i + 1)));
  expectAllOk(await client.createAccounts(accounts.map((id) => ({ id, ledger: EUR, code: 1 }))));
  const acknowledged: bigint[] = [];
  const book = async (by = client): Promise<void> => {
    const transfers = accounts.map((from, i) => payment(from, accounts[(i + 1) % UNITS]!, 1n));
    expectAllOk(await by.createTransfers(transfers));
    acknowledged.push(...transfers.map(({ id }) => id));
  };
  const config = join(root, 'sh1-3/config.json');
  return { root, port, config, servers, client, acknowledged, book };
}

/** Promotes the far server without the others' folders, and gives the former cluster's id. */
async function expectAllKept(bank: Awaited<ReturnType<typeof openBank>>): Promise<string> {
  const { root, port, config, acknowledged } = bank;
  for (const name of ['hz1-1', 'hz2-2']) rmSync(join(root, name), { recursive: true });
  const report = await evenkeel(`promote --config ${config}`);
  expect(report).toContain('Nothing that was acknowledged is lost');
  const code = /--confirm (\w+)/.exec(report)![1]!;
  const confirm = `promote --config ${config} --confirm ${code} --reason flood --json`;
  const { isLossless, formerClusterId } = JSON.parse(await evenkeel(confirm));
  expect(isLossless).toBe(true);
  const server = new Command(onTestFinished, ['server', '--config', config]);
  await server.says('stdout', /"ready":true/, 60_000);
  const client = connect(port);
  await bank.book(client);
  for (let at = 0; at < acknowledged.length; at += LOOKUP_IDS) {
    const ids = acknowledged.slice(at, at + LOOKUP_IDS);
    expect((await client.lookupTransfers(ids)).map(({ id }) => id)).toEqual(ids);
  }
  return formerClusterId;
}

/** Gives an older data folder the newer books of one unit, as a server that catches up does. */
async function installBooks(older: string, newer: string, unit: number): Promise<void> {
  for (const end of ['', '-wal', '-shm']) rmSync(booksFileOf(older, unit) + end, { force: true });
  cpSync(booksFileOf(newer, unit), booksFileOf(older, unit));
  const { index, term } = metaOf(newer, unit)!;
  const disk = new NodeDisk(join(older, 'log'));
  const log = Log.open(disk, identityIn(older), { segmentBytes: 64 << 20, cacheBytes: 4 << 20 });
  log.setInstalling(unit, { index, term });
  expect(await new Promise((resolve) => log.flush(resolve))).toBeNull();
  await until('the disk to rest', 10_000, () => !disk.busy);
  disk.close();
}

test('under survive city nothing is lost after an orderly stop', async () => {
  const bank = await openBank();
  const { root, port, config } = bank;
  await bank.book();
  await stop(bank.servers);
  const older = tempFolder(onTestFinished);
  cpSync(join(root, 'sh1-3'), older, { recursive: true });
  const [dataDir, olderConfig] = [join(older, 'data'), join(older, 'config.json')];
  writeFileSync(
    olderConfig,
    JSON.stringify({ ...JSON.parse(readFileSync(config, 'utf8')), dataDir }),
  );

  // A promotion that has only begun can be given up when the cluster comes back.
  const { confirmation: code } = (await promote({ configFile: olderConfig })).report;
  const options = { configFile: olderConfig, confirm: { code, reason: 'flood' } };
  const onStep = (step: string): void => {
    if (step.startsWith('giving the data directory')) throw new Error('interrupted');
  };
  await expect(promote({ ...options, onStep })).rejects.toThrow('interrupted');
  const again = await up(root, port);
  const plan = join(dataDir, 'promotion.json');
  await expect(promote(options)).rejects.toThrow(`delete ${plan} before you start this server`);
  rmSync(plan);
  for (let i = 0; i < 20; i += 1) await bank.book();
  await stop(again);

  await installBooks(dataDir, join(root, 'sh1-3/data'), 1);
  const digest = folderDigest(older);
  const refused = await run(onTestFinished, ['promote', '--config', olderConfig]);
  expect.soft(refused.stderr).toMatch(/books_beyond_cut: .*evenkeel restore/s);
  expect.soft([refused.code, folderDigest(older)]).toEqual([1, digest]);

  const formerId = await expectAllKept(bank);

  const naming = (clusterId: string) => {
    const file = join(root, 'named.json');
    writeFileSync(file, JSON.stringify({ servers: [`127.0.0.1:${port + 2}`], clusterId }));
    return { EVENKEEL_CLIENT: file };
  };
  await evenkeel('account create 77 --ledger EUR --code 1', naming(formerId));
  for (const line of ['account create 78 --ledger EUR --code 1', 'status']) {
    const other = await run(onTestFinished, line.split(' '), naming('0'.repeat(32)));
    expect.soft(other.stderr + other.stdout).toContain('other_cluster');
    expect.soft(other.code).toBe(1);
  }
  expect((await connect(port).lookupAccounts([77n, 78n])).map(({ id }) => id)).toEqual([77n]);
}, 300_000);

test('under survive city nothing is lost when all servers are killed under load', async () => {
  const bank = await openBank();
  const load = async (): Promise<void> => {
    for (;;) await bank.book();
  };
  for (let i = 0; i < 8; i += 1) load().catch(() => {});
  await until('enough transfers', 60_000, () => bank.acknowledged.length >= 3_000);
  bank.servers.signalGroup('SIGKILL');
  await until('the servers to end', 10_000, () => bank.servers.members().length === 0);
  bank.client.close();
  await expectAllKept(bank);
}, 300_000);
