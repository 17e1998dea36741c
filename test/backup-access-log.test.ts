import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, it, onTestFinished } from 'vitest';
import { AccessLog } from '../proto/evenkeel/v1/access_log_pb.ts';
import { Access } from '../proto/evenkeel/v1/access_pb.ts';
import { GuardedCluster, ROOT } from '../server/api/access/testing/cluster.ts';
import { CALLS_BYTES_MAX } from '../server/api/access-log/limits.ts';
import { finishedFiles, listSegments, segmentPath } from '../server/api/access-log/segments.ts';
import { addAccessLog } from '../tools/backup/access-log.ts';
import { BackupChain } from '../tools/backup/chain.ts';
import { identitiesOf } from '../tools/backup/keys.ts';
import { FolderStore } from '../tools/backup/store/folder-store.ts';
import { UserCalls } from '../tools/cluster/user-calls.ts';
import { run } from './live/support/command.ts';

const MIB = 2 ** 20;

it('an empty list of archivers holds before rights are in force', async () => {
  const settings = { administrators: [], archive: { logArchivers: [] } };
  const cluster = await GuardedCluster.start(1, settings);
  onTestFinished(() => cluster.remove());
  const trim = (await cluster.as('local')).call(AccessLog.method.trimAccessLog, {});
  await expect(trim).rejects.toThrow('archive.logArchivers');
});

it('a backup frees space in a full access log, but only once it has the files', async () => {
  const settings = { administrators: [ROOT], archive: { logArchivers: ['local'] } };
  const cluster = await GuardedCluster.start(1, settings);
  onTestFinished(() => cluster.remove());
  for (const name of ['local', 'cert:eve']) await cluster.grant(name, 'auditor');
  const other = (await cluster.as('cert:eve')).call(AccessLog.method.trimAccessLog, {});
  await expect(other).rejects.toThrow('add it to archive.logArchivers');
  await cluster.stop(1);

  // The first file takes several pages. Two sparse ones fill the log, and count as stored by earlier runs.
  const calls = cluster.path('data-1/access-log/calls');
  const lines = readFileSync(segmentPath(calls, 1), 'utf8');
  const oldest = lines.repeat(Math.ceil((2.5 * MIB) / lines.length));
  writeFileSync(segmentPath(calls, 1), oldest);
  for (const segment of [20_000, 30_000, 40_000]) writeFileSync(segmentPath(calls, segment), lines);
  truncateSync(segmentPath(calls, 20_000), CALLS_BYTES_MAX - 256 * MIB);
  truncateSync(segmentPath(calls, 30_000), 256 * MIB);
  const [first, ...sparse] = (await finishedFiles(calls)).map(({ name }) => `${name}.age`);
  await cluster.start(1, settings);
  await cluster.ready();
  const decide = async () => (await cluster.as(ROOT)).call(Access.method.listGrants, {});
  await expect(decide()).rejects.toThrow(/access_log_failed.*backup --access-log/);

  const key = await generateX25519Identity();
  const [place, recipient] = [cluster.path('backup'), await identityToRecipient(key)];
  const backUp = (...flags: string[]) =>
    run(onTestFinished, [
      'backup',
      place,
      '--recipient',
      recipient,
      '--servers',
      cluster.addresses[0]!,
      ...flags,
    ]);
  expect(await backUp()).toMatchObject({ code: 0 });
  const stored = join(place, 'access-log/server-1');
  mkdirSync(stored, { recursive: true });
  for (const name of sparse) writeFileSync(join(stored, name), '');

  const store = new FolderStore(place);
  store.put = () => Promise.reject(new Error('no space'));
  const server = { id: 1, address: cluster.addresses[0]!, calls: new UserCalls({}) };
  onTestFinished(() => server.calls.close());
  await expect(addAccessLog(store, undefined, server)).rejects.toThrow('no space');
  expect(await listSegments(calls)).toHaveLength(4);

  expect(await backUp('--access-log', '--json')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('"accessLogFiles":1'),
  });
  expect(await listSegments(calls)).toEqual([30_000, 40_000]);
  expect(readdirSync(stored)).toEqual([first, ...sparse]);
  const identities = await identitiesOf([{ key, source: 'test' }]);
  const copy = await identities.decrypt(readFileSync(join(stored, first!)));
  expect(Buffer.from(oldest).equals(copy!)).toBe(true);
  await decide();
  expect(readFileSync(segmentPath(calls, 40_000), 'utf8')).toMatch(/local.*TrimAccessLog.*30000-/);
  await (await BackupChain.open(store, null, null, identities)).verify(() => {});
});
