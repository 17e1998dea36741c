import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Access, GrantLogging } from '../../../proto/evenkeel/v1/access_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ACTIVITY_BYTES_MAX } from '../access-log/limits.ts';
import { readRecords } from '../access-log/records.ts';
import { segmentPath } from '../access-log/segments.ts';
import { folderSource } from '../access-log/source.ts';
import type { Subject } from '../access-log/subjects.ts';
import { GuardedCluster, ROOT, u128 } from './testing/cluster.ts';

const NAMES = ['cert:service', 'cert:clerk', 'token:person', 'token:busy'];
let cluster: GuardedCluster;

const pay = async (name: string, ...ids: number[]) => {
  const accounts = { debitAccountId: u128(1), creditAccountId: u128(2) };
  const transfers = ids.map((id) => ({
    id: u128(id),
    ...accounts,
    amount: u128(1),
    ledger: 978,
    code: 1,
  }));
  return (await cluster.as(name)).call(Ledger.method.createTransfers, { transfers });
};
const look = async (name: string, id: number) =>
  (await cluster.as(name)).call(Ledger.method.lookupAccounts, { ids: [u128(id)] });

async function linesAbout(subject: Subject) {
  const filter = { fromMs: 0, toMs: Infinity, names: [], subject };
  const records = readRecords([folderSource(1, cluster.path('data-1'))], filter, () => {});
  return Array.fromAsync(records, ({ who, call, outcome }) => `${who} ${call} ${outcome}`);
}

beforeAll(async () => {
  cluster = await GuardedCluster.start(1);
  const settings: Record<string, GrantLogging> = {
    'cert:clerk': GrantLogging.REQUIRED,
    'token:busy': GrantLogging.OFF,
  };
  for (const name of NAMES)
    for (const role of ['reader', 'writer'] as const)
      await cluster.grant(name, role, { logging: settings[name] ?? GrantLogging.UNSPECIFIED });
  const accounts = [1, 2, 3, 4].map((id) => ({ id: u128(id), ledger: 978, code: 1 }));
  await (await cluster.as('cert:service')).call(Ledger.method.createAccounts, { accounts });
});
afterAll(() => cluster.remove());

it('logs the reads of logged grants only, by what they name or return', async () => {
  for (const name of NAMES) await look(name, 3);
  await pay('cert:service', 50);
  const clerk = await cluster.as('cert:clerk');
  await clerk.call(Ledger.method.getAccountTransfers, { accountId: u128(1) });
  await clerk.call(Ledger.method.lookupTransfers, { ids: [u128(50)] });
  await clerk.call(Ledger.method.queryAccounts, {});
  const watch = clerk.open(Ledger.method.watchEvents);
  watch.send({ unit: 1, tellCaughtUp: true });
  watch.call.end();
  await expect.poll(() => watch.answers.length, { timeout: 30_000 }).toBeGreaterThan(0);
  watch.call.cancel();
  const everything = ['cert:clerk Ledger/QueryAccounts read', 'cert:clerk Ledger/WatchEvents read'];
  expect(await linesAbout({ account: 3n })).toEqual([
    'cert:clerk Ledger/LookupAccounts read',
    'token:person Ledger/LookupAccounts read',
    ...everything,
  ]);
  expect(await linesAbout({ account: 2n })).toEqual([
    'cert:clerk Ledger/LookupTransfers read',
    ...everything,
  ]);
  expect(await linesAbout({ account: 1n })).toContain('cert:clerk Ledger/GetAccountTransfers read');
  expect(await linesAbout({ transfer: 50n })).toEqual([]);
});

it('tells the author of each transfer in a batch from those who sent it again', async () => {
  await pay('token:person', 1_100);
  await pay('cert:clerk', ...Array.from({ length: 200 }, (_, i) => 1_000 + i));
  const lines = (who: string, outcome: string) =>
    ['begun', outcome].map((one) => `${who} Ledger/CreateTransfers ${one}`);
  await expect
    .poll(() => linesAbout({ transfer: 1_199n }), { timeout: 30_000 })
    .toEqual(lines('cert:clerk', 'created'));
  await expect
    .poll(() => linesAbout({ transfer: 1_100n }), { timeout: 30_000 })
    .toEqual([...lines('token:person', 'created'), ...lines('cert:clerk', 'exists')]);
  expect(await linesAbout({ transfer: 110n })).toEqual([]);
});

it('refuses only a grant that requires the log once it has no space, and counts what it leaves out', async () => {
  await cluster.stop(1);
  const calls = cluster.path('data-1/access-log/calls');
  const before = readFileSync(segmentPath(calls, 1), 'utf8');
  writeFileSync(segmentPath(calls, 90_000), before);
  truncateSync(segmentPath(calls, 1), ACTIVITY_BYTES_MAX);
  await cluster.start(1);
  await cluster.ready();
  await expect(look('cert:clerk', 4)).rejects.toThrow(/access_log_failed.*backup --access-log/);
  await expect(pay('cert:clerk', 7)).rejects.toThrow('access_log_failed');
  expect((await pay('token:person', 7)).results[0]!.status).toBe(
    (await pay('token:busy', 8)).results[0]!.status,
  );
  await look('token:person', 4);
  await (await cluster.as(ROOT)).call(Access.method.listGrants, {});
  await cluster.stop(1);
  const added = readFileSync(segmentPath(calls, 90_000), 'utf8').slice(before.length);
  expect(added.match(/"who":"token:person".*/g)).toEqual([
    expect.stringContaining('"outcome":"left_out","count":3'),
  ]);
  await cluster.start(1);
  await cluster.ready();
});

it('refuses a revoked name everything, also on an open stream and behind a token', async () => {
  const user = await cluster.as('cert:service');
  const watch = user.open(Ledger.method.watchEvents);
  watch.send({ unit: 1, tellCaughtUp: true });
  watch.call.end();
  await expect.poll(() => watch.answers.length, { timeout: 30_000 }).toBeGreaterThan(0);
  await (await cluster.as(ROOT)).call(Access.method.revokeName, { name: 'cert:service' });
  expect((await watch.ended).details).toContain('cert:service is revoked');
  await expect(user.call(Access.method.whoAmI, {})).rejects.toThrow('cert:service is revoked');
  await expect(cluster.grant('cert:service', 'reader')).rejects.toThrow(
    'FAILED_PRECONDITION name_revoked',
  );
});
