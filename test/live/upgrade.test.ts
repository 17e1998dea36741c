import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  AMOUNT_ALL,
  chain,
  EvenkeelClient,
  id,
  isChainDone,
  pending,
  post,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { verifyFiles } from '../../live/checks/books-files.ts';
import { ServerViews } from '../../live/checks/views.ts';
import { addressesFrom } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { CLUSTER_VERSION_MIN, RELEASE } from '../../server/core/release.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { connect, startCluster } from './support/cluster.ts';
import { run } from './support/command.ts';
import { Customers, SLOW_LINKS } from './support/customers.ts';
import { tempFolder } from './support/defer.ts';
import { expectAllOk, openPlaced, payment } from './support/placed-accounts.ts';
import {
  CHECKOUT,
  Installation,
  PREVIOUS_RELEASE,
  RELEASE_0_1,
  RELEASE_0_2,
  RELEASE_0_3,
  RELEASE_0_4,
  RELEASE_0_5,
  whyNoRelease,
} from './support/releases.ts';

const WAIT_MS = 60_000;
const RELEASES = [RELEASE_0_1, RELEASE_0_2, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5];

async function evenkeel(...args: string[]): Promise<string> {
  const end = await run(onTestFinished, args);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

test('servers of 0.5.0 are upgraded one by one while crossings of every kind are open', async ({
  skip,
}) => {
  const lack = RELEASES.map(whyNoRelease).find(Boolean) ?? null;
  skip(lack !== null, lack ?? '');
  const root = tempFolder(onTestFinished);
  const at = (...path: string[]) => join(root, ...path);
  const installation = new Installation(root, PREVIOUS_RELEASE);
  const { command } = installation;
  const cluster = await startCluster(
    onTestFinished,
    at('cluster'),
    { links: SLOW_LINKS },
    { command },
  );
  const old: { EvenkeelClient: typeof EvenkeelClient } = await import(
    join(installation.folderOf(RELEASE_0_2), 'client/index.ts')
  );
  const clients = [EvenkeelClient, old.EvenkeelClient].flatMap((Client) =>
    cluster.servers.map((server) => new Client({ addresses: addressesFrom(cluster, server.id) })),
  );
  onTestFinished(() => {
    for (const one of clients) one.close();
  });
  const client = clients[0]!;
  const customers = await Customers.open(client);
  const [a, b, c] = customers.accountsFrom(0);
  const oldHolds = [pending(payment(a, b, 40n)), pending(payment(b, c, 50n))] as const;
  for (const hold of oldHolds) await customers.book(client, hold);
  const servers = ['--servers', cluster.addresses.join()];
  await evenkeel('audit', 'export', at('before'), ...servers);

  const versions = async () => {
    const { units } = await client.topology();
    return [...new Set(units.map(({ ruleVersion }) => ruleVersion))].join();
  };
  await customers.bookDuring(clients, async () => {
    // A server can go back until the cluster version rises.
    for (const release of [undefined, PREVIOUS_RELEASE]) {
      installation.install(release);
      await cluster.restart(1);
      await customers.untilBusy(client);
    }
    installation.install();
    for (const server of [1, 2, 3]) {
      await customers.untilBusy(client);
      expect(await versions()).toBe(`${CLUSTER_VERSION_MIN}`);
      await cluster.restart(server);
    }
    await until(
      'the new rules',
      WAIT_MS,
      async () => (await versions()) === `${RELEASE.ruleVersion}`,
    );
    await customers.untilBusy(client);
  });

  // The client of 0.2.0 resolves holds from before the upgrade, and closes an account.
  const oldClient = clients.at(-1)!;
  await customers.book(oldClient, post(oldHolds[0], { id: id(), amount: 30n }));
  await customers.book(oldClient, voidOf(oldHolds[1], { id: id() }));
  const { leaving } = await openPlaced(client, { leaving: { unit: 4, balance: 100n } });
  const closing = chain([
    payment(leaving, a, 60n, TransferFlag.balancingDebit),
    payment(leaving, b, AMOUNT_ALL, TransferFlag.balancingDebit),
    pending(payment(leaving, c, 0n, TransferFlag.closingDebit)),
  ]);
  expect(isChainDone(await oldClient.createTransfers(closing))).toBe(true);
  expectAllOk([await oldClient.transfer(payment(a, b, 60n))]);
  customers.balances.set(b, customers.balances.get(b)! + 100n).set(leaving, 0n);

  const booked = await customers.check(oldClient);
  expect((await client.trialBalance()).wrong).toEqual([]);

  const since = ['--since', at('before/epochs/checkpoint')];
  await evenkeel('audit', 'export', at('all'), ...since, ...servers);
  await evenkeel('audit', 'export', at('one'), '--account', formatId(leaving), ...servers);
  for (const release of [...RELEASES.map((commit) => installation.folderOf(commit)), CHECKOUT]) {
    for (const bundle of [[at('all'), ...since], [at('one')]]) {
      const program = join(release, 'ledger/audit/bundle/verify.mjs');
      const args = [program, ...bundle, '--policy', at('cluster/policy.txt')];
      const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      expect.soft(stdout, args.join(' ')).toMatch(/\nVERIFIED\n$/);
    }
  }

  await evenkeel('backup', at('backup'), ...servers);
  await new ServerViews(cluster).untilCaughtUp();
  await cluster.stop();
  expect(verifyFiles(cluster)).toEqual([]);
  await evenkeel('restore', at('backup'), '--into', at('restored'));
  const restored = await startCluster(onTestFinished, at('restored'));
  const afterwards = connect(onTestFinished, restored.addresses);
  expect(await afterwards.lookupAccounts([...customers.balances.keys()])).toEqual(booked);
  expectAllOk([await afterwards.transfer(payment(a, b, 1n))]);
  expect((await afterwards.trialBalance()).wrong).toEqual([]);
}, 400_000);
