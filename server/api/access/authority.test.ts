import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { GuardedCluster, u128 } from './testing/cluster.ts';

const patiently = { timeout: 30_000 };

it('applies a revocation on all servers, also on one that was down and restarts alone', async () => {
  const cluster = await GuardedCluster.start(3);
  onTestFinished(() => cluster.remove());
  const watchAt = async (server: number) => {
    const watch = (await cluster.as('cert:lake', server)).open(Ledger.method.watchEvents);
    watch.send({ unit: 1 });
    watch.call.end();
    const sees = new Promise<string>((resolve) => watch.call.once('data', () => resolve('sees')));
    return { ...watch, first: Promise.race([sees, watch.ended.then(({ code }) => status[code])]) };
  };
  const firstAt = async (server: number) => (await watchAt(server)).first;
  // A leader may change at any time on a busy machine, and these users don't ask again by themselves.
  await expect.poll(() => cluster.grant('cert:lake', 'reader'), patiently).toBeDefined();
  await expect.poll(() => cluster.grant('local', 'writer'), patiently).toBeDefined();
  const accounts = [1, 2, 3, 4, 5, 6].map((id) => ({ id: u128(id), ledger: 978, code: 1 }));
  const local = await cluster.as('local');
  await expect
    .poll(() => local.call(Ledger.method.createAccounts, { accounts }), patiently)
    .toBeDefined();
  await expect.poll(() => firstAt(3), patiently).toBe('sees');

  await cluster.stop(3);
  await expect.poll(() => cluster.revoke('cert:lake', 'reader'), patiently).toBeDefined();
  await expect.poll(() => firstAt(2), patiently).toBe('PERMISSION_DENIED');
  await Promise.all([cluster.stop(1), cluster.stop(2)]);
  await cluster.start(3);
  expect((await (await watchAt(3)).ended).details).toMatch(/^rights_unknown/);
  await cluster.start(1);
  await cluster.ready();
  expect(await firstAt(3)).toBe('PERMISSION_DENIED');
});

it('grants no role on a removed server, which gets no further revocations', async () => {
  const cluster = await GuardedCluster.start(3);
  onTestFinished(() => cluster.remove());
  for (const role of ['operator', 'writer'] as const) {
    await expect.poll(() => cluster.grant('local', role), patiently).toBeDefined();
  }
  const [atMember, atRemoved] = [await cluster.as('local'), await cluster.as('local', 3)];
  const accounts = [{ id: u128(1), ledger: 978, code: 1 }];
  const book = () => atRemoved.call(Ledger.method.createAccounts, { accounts });
  await expect.poll(book, patiently).toBeDefined();
  const remove = () =>
    atMember.call(Cluster.method.removeServers, { serverIds: [3], acceptRisk: true }).catch(String);
  await expect.poll(remove, patiently).toMatch('member_unknown');
  await expect.poll(() => book().catch(String), patiently).toMatch('UNAVAILABLE rights_unknown');
});
