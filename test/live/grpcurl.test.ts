import { spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { blocksOf } from './clients/projects.ts';
import { connect, startCluster } from './support/cluster.ts';
import { tempFolder } from './support/defer.ts';

test('grpcurl opens an account by reflection alone', { timeout: 60_000 }, async ({ skip }) => {
  skip(spawnSync('sh', ['-c', 'command -v grpcurl']).status !== 0, 'this machine has no grpcurl');
  const { addresses } = await startCluster(onTestFinished, tempFolder(onTestFinished));
  const script = blocksOf('stubs.md', 'Reflection', 'sh')[0]!.replaceAll(
    '127.0.0.1:7401',
    addresses[0]!,
  );
  const ran = spawnSync('sh', ['-ec', script], { encoding: 'utf8', timeout: 30_000 });
  expect([ran.status, ran.stderr]).toEqual([0, '']);
  expect(ran.stdout).toMatch(/evenkeel\.v1\.Ledger\n.*bytes debit_account_id.*"id": /s);
  const found = await connect(onTestFinished, addresses).lookupAccounts([1n]);
  expect(found).toMatchObject([{ ledger: 978 }]);
});
