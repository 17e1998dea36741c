import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TransferFlag } from '../../client/index.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { balancesOf, expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';

test('the command posts neither of two holds with one id, and both verifiers name the id', async () => {
  const folder = tempFolder(onTestFinished);
  const cluster = await startCluster(onTestFinished, folder);
  const client = connect(onTestFinished, cluster.addresses);
  const evenkeel = (line: string) =>
    run(onTestFinished, line.split(' '), { EVENKEEL_SERVERS: cluster.addresses.join() });
  const { a, b, c, d } = await openPlaced(client, {
    a: { unit: 1 },
    b: { unit: 1 },
    c: { unit: 2 },
    d: { unit: 3 },
  });
  for (const [from, to] of [
    [a, b],
    [c, d],
  ] as const)
    expectAllOk([
      await client.transfer({ ...payment(from, to, 5n, TransferFlag.pending), id: 7n }),
    ]);

  expect(await evenkeel('transfer --post 7')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('transfer 7 is the id of several holds'),
  });
  expect(await evenkeel(`transfer --post 7 --accounts ${c},${d} --ledger EUR`)).toMatchObject({
    code: 0,
  });
  expect(await balancesOf(client, [a, c])).toEqual([0n, -5n]);

  await evenkeel(`audit export ${folder}/bundle`);
  const { stdout } = await evenkeel(`audit verify ${folder}/bundle --policy ${folder}/policy.txt`);
  expect(stdout).toMatch(/bundle.json\nWARN .* transfer 7 .* unit-1 and unit-2\nVERIFIED/);
  await cluster.stop();
  const books = await evenkeel(`verify-books ${join(cluster.server(1).folder, 'data')} --json`);
  expect(JSON.parse(books.stdout)).toMatchObject({
    ok: true,
    reusedIds: { count: 1, ids: [{ id: '7', units: [1, 2] }] },
  });
});
