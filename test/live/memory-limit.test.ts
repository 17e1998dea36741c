// A server under a memory limit that the kernel enforces, as in a container.
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { EvenkeelClient } from '../../client/index.ts';
import { SERVER_COMMAND } from '../../cmd/servers/server-command.ts';
import { MEMORY_BYTES_MIN } from '../../server/system/memory-budget.ts';
import { configFileOf } from '../../tools/local/cluster-folder.ts';
import { startCluster } from './support/cluster.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { EUR, expectAllOk, payment } from './support/placed-accounts.ts';

const NO_CGROUP = 'needs the right to make a memory cgroup below its own';
const [BATCH, TRANSFERS] = [8_000, 3_000_000];

/**
 * Makes a cgroup below this process's own, and returns the words that run a program in it. Returns null
 * if that is not allowed.
 */
function limitedTo(bytes: number): string[] | null {
  try {
    const cgroups = readFileSync('/proc/self/cgroup', 'utf8');
    const v1 = /^\d+:memory:(.*)/m.exec(cgroups)?.[1];
    const parent = v1 === undefined ? /^0::(.*)/m.exec(cgroups)![1]! : join('memory', v1);
    const folder = join('/sys/fs/cgroup', parent, `evenkeel-${process.pid}`);
    mkdirSync(folder);
    onTestFinished(() => rmdirSync(folder));
    const limit = join(folder, v1 === undefined ? 'memory.max' : 'memory.limit_in_bytes');
    if (!existsSync(limit)) return null;
    writeFileSync(limit, `${bytes}`);
    return ['sh', '-c', `echo $$ >${folder}/cgroup.procs && exec "$@"`, 'sh'];
  } catch {
    return null;
  }
}

test('a server survives a full load, with all the accounts that it admits, under the least limit that doctor accepts', async ({
  skip,
}) => {
  const limited = limitedTo(MEMORY_BYTES_MIN) ?? skip(NO_CGROUP);
  const command = [...limited, ...SERVER_COMMAND];
  const cluster = await startCluster(
    onTestFinished,
    tempFolder(onTestFinished),
    {},
    { zones: 1, command },
  );
  const { pid } = cluster.server(1);
  const client = new EvenkeelClient({ addresses: cluster.addresses, stallTimeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const { memoryBytes, accountsMax } = (await client.topology()).forecast!;
  expect(memoryBytes).toBe(MEMORY_BYTES_MIN);
  const accounts = accountsMax - (accountsMax % BATCH) - 2 * BATCH;
  const batch = <T>(first: number, of: (i: number) => T) =>
    Array.from({ length: BATCH }, (_, i) => of(first + i));
  for (let first = 1; first <= accounts; first += BATCH)
    expectAllOk(
      await client.createAccounts(batch(first, (i) => ({ id: BigInt(i), ledger: EUR, code: 1 }))),
    );
  const account = (i: number) => BigInt(((i * 7_919) % accounts) + 1);
  let sent = 0;
  const send = async () => {
    while (sent < TRANSFERS) {
      sent += BATCH;
      expectAllOk(
        await client.createTransfers(batch(sent, (i) => payment(account(i), account(i + 1), 1n))),
      );
    }
  };
  await Promise.all([send(), send(), send(), send()]);
  expect(cluster.server(1).pid).toBe(pid);
  console.log(/VmHWM.*/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![0]);
}, 900_000);

test('doctor fails under a smaller limit', async ({ skip }) => {
  const limited = limitedTo(2 ** 30) ?? skip(NO_CGROUP);
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished), {}, { zones: 1 });
  const args = ['doctor', '--config', configFileOf(cluster.server(1).folder)];
  const doctor = new Command(onTestFinished, args, {}, '/', [...limited, ...EVENKEEL]);
  expect((await doctor.ended).code).toBe(1);
  expect(doctor.stdout).toMatch(/^fail +memory +the memory limit of 1 GiB is too small/m);
});
