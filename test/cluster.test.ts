import { expect, onTestFinished, test } from 'vitest';
import { id } from '../client/index.ts';
import { connect, startCluster } from './live/support/cluster.ts';
import { tempFolder } from './live/support/defer.ts';

test('three real servers book a transfer, and go on after kill -9 of a leader', async () => {
  const cluster = await startCluster(onTestFinished, tempFolder(onTestFinished));
  const client = connect(onTestFinished, cluster.addresses);
  const [alice, bob] = [1n << 64n, 2n << 64n];
  await client.createAccounts(
    [alice, bob].map((account) => ({ id: account, ledger: 978, code: 1 })),
  );
  const payment = { debitAccountId: alice, creditAccountId: bob, ledger: 978, code: 1 };
  const first = { ...payment, id: id(), amount: 1250n };
  expect(await client.transfer(first)).toMatchObject({ ok: true });

  const { units } = await client.topology();
  const leader = units.find(({ leaderServerId }) => leaderServerId)!.leaderServerId;
  cluster.kill(leader!, 'SIGKILL', { hold: true });

  expect(await client.transfer(first)).toMatchObject({ status: 'exists' });
  expect(await client.transfer({ ...payment, id: id(), amount: 50n })).toMatchObject({ ok: true });
  expect(await client.lookupAccounts([alice, bob])).toMatchObject([
    { debitsPosted: 1300n, creditsPosted: 0n },
    { debitsPosted: 0n, creditsPosted: 1300n },
  ]);
});
