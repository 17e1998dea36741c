import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { readClientFile } from '../../cmd/cluster/client-file.ts';
import { until } from '../../live/until.ts';
import { chargesOf, newBank } from '../bank-setup.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

const WAIT_MS = 90_000;
const ZONES = ['rome/a', 'rome/b', 'oslo/c'];
const CALLERS = 4;
const DEPOSIT = 1_000_00n;

test('a bank on the cluster of a plain `init` grows to six servers under load, as the manual says', async () => {
  const root = tempFolder(onTestFinished);
  const env = { EVENKEEL_CLIENT: join(root, 'client.json') };
  /** A change is refused until the one before it is complete, or while a busy server counts as silent. */
  const evenkeel = async (line: string): Promise<string> => {
    for (const endMs = performance.now() + WAIT_MS; ;) {
      const { code, stdout, stderr } = await run(onTestFinished, line.split(/\s+/), env);
      if (code === 0) return stdout;
      if (!/under_way|server_silent/.test(stderr) || performance.now() > endMs)
        throw new Error(`${line}\n${stderr}${stdout}`);
    }
  };
  const port = await freePortRange(106);
  const placeOf = (id: number) => `${ZONES[(id - 1) % 3]}=127.0.0.1:${port + id - 1}`;
  const folderOf = (id: number) => join(root, `${'abc'[(id - 1) % 3]}-${id}`);
  const start = (id: number) =>
    new Command(onTestFinished, ['server', '--config', 'config.json'], {}, folderOf(id));
  const founders = [1, 2, 3].map((id) => `--server ${placeOf(id)}`).join(' ');
  expect(await evenkeel(`init ${root} ${founders} --config-dir . --data-dir data`)).toContain(
    '1 busy unit and 3 spare ones',
  );
  for (const server of [1, 2, 3].map(start)) await server.says('stdout', /"ready":true/, WAIT_MS);
  for (const role of ['reader', 'writer', 'operator'])
    await evenkeel(`access grant cert:admin ${role}`);
  const { servers, tls } = readClientFile(env.EVENKEEL_CLIENT);
  const client = new EvenkeelClient({ addresses: servers, tls });
  onTestFinished(() => client.close());

  const bank = await newBank(client, 7001);
  const loans = [await bank.lend(1_000_00n)];
  const accounts: bigint[] = [];
  const expected = new Map<bigint, bigint>();
  const addCustomers = async (unit: number) => {
    for (let i = 0; i < 4; i += 1) {
      const { accountId } = await bank.customer(DEPOSIT, unit);
      accounts.push(accountId);
      expected.set(accountId, DEPOSIT);
    }
  };
  await addCustomers(1);
  const ending = new AbortController();
  onTestFinished(() => ending.abort());
  const outcomes: unknown[] = [];
  const payOnAndOn = async (caller: number) => {
    for (let n = caller; !ending.signal.aborted; n += 1) {
      const [from, to] = [accounts[n % accounts.length]!, accounts[(n + 1) % accounts.length]!];
      outcomes.push(await bank.pay(from, to, 1n).catch((error: unknown) => error));
      expected.set(from, expected.get(from)! - 1n).set(to, expected.get(to)! + 1n);
      await sleep(20);
    }
  };
  const load = Array.from({ length: CALLERS }, (_, caller) => payOnAndOn(caller));

  await evenkeel('unit balance --apply');
  for (const id of [4, 5, 6]) {
    const printed = await evenkeel(`init ${root} --join ${placeOf(id)}`);
    await start(id).says('stderr', /listening/, WAIT_MS);
    await evenkeel(/evenkeel (member add .*)/.exec(printed)![1]!);
  }
  await Promise.all([evenkeel('unit balance --apply'), bank.liveThrough(1)]);
  await addCustomers(2);
  loans.push(await bank.lend(2_000_00n, 2));
  await bank.liveThrough(5);
  const goal = outcomes.length + 200;
  await until('payments of the new customers', WAIT_MS, () => outcomes.length >= goal);
  ending.abort();
  await Promise.all(load);

  // The client resends a payment whose leader has changed, and may then get `exists`.
  expect(outcomes.filter((one) => one !== 'created' && one !== 'exists')).toEqual([]);
  expect(await Promise.all(accounts.map(bank.balance))).toEqual([...expected.values()]);
  // At 36 % a year, 1,000.00 cost 1.00 a day.
  expect(await Promise.all(loans.map(chargesOf))).toEqual([[5_00n], [6_00n]]);
  const { units } = await client.topology();
  const serversOf = (unit: number) =>
    units[unit - 1]!.placement!.servers.toSorted((a, b) => a - b).join();
  expect([serversOf(1), serversOf(2)]).toEqual(['1,2,3', '4,5,6']);
  for (const id of [4, 5, 6])
    expect(readdirSync(join(folderOf(id), 'data/books'))).not.toContain('unit-1.sqlite');
}, 400_000);
