import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { id } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { AccessLog } from '../../proto/evenkeel/v1/access_log_pb.ts';
import { GuardedCluster, ROOT } from '../../server/node/access/testing/cluster.ts';
import {
  editLines,
  firstFile,
  relinked,
  stored,
} from '../../server/node/access-log/testing/logs.ts';
import { connect } from './support/cluster.ts';
import { run } from './support/command.ts';
import { forFile } from './support/defer.ts';

const WAIT_MS = 40_000;
const BUDGET = { timeout: 120_000 };

const defer = forFile();
const cluster = await GuardedCluster.start(3);
defer(() => cluster.remove());
const dataOf = (server: number) => cluster.path(`data-${server}`);
const accessLog = (...flags: string[]) =>
  run(defer, ['access', 'log', '--servers', cluster.addresses[1]!, ...flags]);

test('auditors alone get the calls and refusals of all servers', BUDGET, async () => {
  const refused = await accessLog();
  expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('auditor') });
  await cluster.grant('token:ida', 'auditor');
  const stranger = await cluster.as('token:eve', 3);
  await expect(stranger.call(AccessLog.method.readAccessLog, {})).rejects.toThrow('PERMISSION');
  await until('the refusal is written', WAIT_MS, async () =>
    (await stored(dataOf(3), 'refusals')).some(({ who }) => who === 'token:eve'),
  );
  writeFileSync(cluster.path('token'), await cluster.provider.sign('ida'), { mode: 0o600 });
  const asIda = ['--tls-ca', cluster.pki.caFile, '--token-file', cluster.path('token')];
  const { stdout } = await accessLog(...asIda, '--json', '--who', ROOT, 'token:eve');
  const lines = stdout.trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { server: 1, who: ROOT, from: '127.0.0.1', call: 'Access/GrantRole', outcome: 'begun' },
    { server: 1, who: ROOT, call: 'Access/GrantRole', outcome: 'ok' },
    { server: 3, who: 'token:eve', call: 'AccessLog/ReadAccessLog', outcome: 'permission_denied' },
  ]);
});

test('a log that fails stops administration and no payment', BUDGET, async () => {
  await cluster.grant('local', 'auditor');
  await cluster.grant('local', 'operator');
  await cluster.grant('local', 'writer');
  const client = connect(defer, [cluster.addresses[0]!]);
  await client.createLedger({ number: 978, currency: 'EUR', scale: 2 });
  const folder = cluster.path('data-1/access-log');
  await until(
    'the last outcome is written',
    WAIT_MS,
    async () => (await stored(dataOf(1), 'calls')).at(-1)?.outcome === 'ok',
  );
  renameSync(folder, `${folder}.away`);
  writeFileSync(folder, '');
  await expect(cluster.grant('cert:bob', 'reader')).rejects.toThrow('access_log_failed');
  const [debitAccountId, creditAccountId] = [id(), id()];
  const kind = { ledger: 978, code: 1 };
  await client.createAccounts(
    [debitAccountId, creditAccountId].map((one) => ({ id: one, ...kind })),
  );
  const transfer = { id: id(), debitAccountId, creditAccountId, amount: 1n, ...kind };
  expect(await client.transfer(transfer)).toMatchObject({ ok: true });
  rmSync(folder);
  renameSync(`${folder}.away`, folder);
  await cluster.grant('cert:bob', 'reader');
  expect(await accessLog('--verify')).toMatchObject({ code: 0 });
});

test('a log that is rewritten on one server is found out by another', BUDGET, async () => {
  // A server takes notes soon after its start, which spares this test a minute.
  await cluster.stop(2);
  const notesOfFirst = async () =>
    (await stored(dataOf(2), 'noted-calls')).filter(
      (note) => 'server' in note && note.server === 1,
    );
  const before = (await notesOfFirst()).length;
  await cluster.start(2);
  await until('server 1 is noted', 2 * WAIT_MS, async () => (await notesOfFirst()).length > before);
  await cluster.stop(1);
  expect(await accessLog('--verify')).toMatchObject({ code: 3 });

  editLines(firstFile(dataOf(1)), (lines) =>
    relinked(lines.map((line) => line.replace(ROOT, 'cert:ann'))),
  );
  const found = { code: 1, stdout: expect.stringContaining('server 1, calls: chain_rewritten') };
  expect(
    await run(defer, ['access', 'log', '--verify', '--data', dataOf(1), dataOf(2)]),
  ).toMatchObject(found);
  await cluster.start(1);
  await cluster.ready();
  expect(await accessLog('--verify')).toMatchObject(found);
});
