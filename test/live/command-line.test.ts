import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { sendControl } from '../../live/cluster/control-client.ts';
import { until } from '../../live/until.ts';
import { Command, run } from './support/command.ts';
import { forFile, tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

const BUDGET = { timeout: 60_000 };
const UP_PORTS = 33;
const defer = forFile();
const dataDir = tempFolder(defer);
let port: number;
let servers: string;

const evenkeel = (line: string, ...paths: string[]) =>
  run(onTestFinished, [...line.split(' '), ...paths], { EVENKEEL_SERVERS: servers });

async function jsonLines(line: string): Promise<unknown[]> {
  const { code, stdout, stderr } = await evenkeel(line);
  expect(code, stderr).toBe(0);
  return stdout
    .trimEnd()
    .split('\n')
    .map((text) => JSON.parse(text));
}

beforeAll(async () => {
  port = await freePortRange(UP_PORTS);
  const up = new Command(defer, [
    'up',
    '--drill',
    '--units',
    '2',
    '--port',
    `${port}`,
    '--data',
    dataDir,
  ]);
  const told = /EVENKEEL_SERVERS=(\S+)\n/;
  await up.says('stdout', told, BUDGET.timeout);
  servers = told.exec(up.stdout)![1]!;
});

describe('a cluster of `up --port`', BUDGET, () => {
  test('tells the version of its servers', async () => {
    const version = (await evenkeel('--version')).stdout.trim();
    const [, row] = (await evenkeel('status')).stdout.split('\n');
    expect(row!.split(' ').at(-1)).toBe(version);
  });

  test('keeps its folder from a second one', async () => {
    const config = () => readFileSync(join(dataDir, 'hz1-1/config.json'), 'utf8');
    const before = config();
    const end = await evenkeel(
      `up --units 2 --port ${await freePortRange(UP_PORTS)} --data`,
      dataDir,
    );
    expect(end).toMatchObject({ code: 1, stderr: expect.stringContaining('data_folder_locked') });
    expect(config()).toBe(before);
  });

  test('lists its units a line each', async () => {
    expect(await jsonLines('unit list --jsonl')).toMatchObject([{ id: 1 }, { id: 2 }]);
  });
});

describe('with the first zone cut off', BUDGET, () => {
  beforeAll(async () => {
    const rules = [{ from: 'hz1', to: '*', bothWays: true, cut: true }];
    for (const offset of [20, 21, 22])
      await sendControl(port + offset, { command: 'setLinks', rules });
  });

  test('accounts and transfers are booked, with their user data', async () => {
    for (const id of [1, 2])
      await jsonLines(`account create ${id} --ledger EUR --code 1 --user-data-64 7${id} --json`);
    await jsonLines('transfer 1 2 5 --ledger EUR --id 8 --pending --user-data-128 0xff --json');
    await jsonLines('transfer --post 8 --id 9 --user-data-32 4 --json');
    expect(await jsonLines('account show 2 --jsonl')).toMatchObject([
      { userData64: '72', creditsPosted: '500' },
    ]);
    expect(await jsonLines('query transfers --user-data-32 4 --jsonl')).toMatchObject([
      { id: '9', userData128: '255' },
    ]);
  });

  test('the registry and the trial balance answer', async () => {
    expect(await jsonLines('ledger list --jsonl')).toContainEqual(
      expect.objectContaining({ ledger: 978 }),
    );
    expect(await jsonLines('trial-balance --json')).toMatchObject([{ ok: true }]);
  });

  test('status says which server it is', async () => {
    const stdout = expect.stringContaining('server 1 does not hear the leader of unit 1, 2');
    expect(await evenkeel('status')).toMatchObject({ code: 1, stdout });
  });

  test('another server rotates the keys', async () => {
    appendFileSync(join(dataDir, 'audit-secret.txt'), `${'5a'.repeat(32)}\n`);
    expect(await jsonLines('audit rotate-keys --json')).toEqual([{ generation: 1 }]);
  });

  test('a refusal names its account', async () => {
    const { stderr } = await evenkeel('transfer 1 99 5 --ledger EUR --json');
    const { error } = JSON.parse(stderr.trimEnd().split('\n').at(-1)!);
    expect(error).toMatchObject({ code: 'credit_account_not_found', accountIds: ['99'] });
  });
});

test('Ctrl-C, which ends the children of a swarm too, fails no drill', BUDGET, async () => {
  const kept = tempFolder(onTestFinished);
  const swarm = new Command(onTestFinished, ['drill', 'swarm', '--seeds', '1000', '--keep', kept]);
  await until('a child to run', BUDGET.timeout, () => swarm.members().length > 1);
  swarm.signalGroup('SIGINT');
  expect(await swarm.ended).toEqual({ code: 130, signal: null });
  expect(readdirSync(kept)).toEqual([]);
});

test('Ctrl-C that is heard from one child first ends the whole swarm', BUDGET, async () => {
  const kept = tempFolder(onTestFinished);
  const words = ['drill', 'swarm', '--seeds', '1000', '--jobs', '2', '--keep', kept];
  const swarm = new Command(onTestFinished, words);
  const children = () => swarm.members().filter(({ command }) => command.includes('plan-child'));
  await until('both children to run', BUDGET.timeout, () => children().length === 2);
  process.kill(children()[0]!.pid, 'SIGINT');
  expect(await swarm.ended).toEqual({ code: 130, signal: null });
  expect(readdirSync(kept)).toEqual([]);
});
