import { spawnSync } from 'node:child_process';
import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  AMOUNT_ALL,
  chain,
  EvenkeelClient,
  id,
  isChainDone,
  type NewTransfer,
  pending,
  post,
  TransferFlag,
  voidOf,
} from '../../client/index.ts';
import { verifyFiles } from '../../live/checks/books-files.ts';
import { Views } from '../../live/checks/views.ts';
import { addressesFrom } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { RELEASE } from '../../server/core/release.ts';
import { formatId } from '../../tools/terminal/parse.ts';
import { connect, startCluster, UNITS } from './support/cluster.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import {
  balanceOf,
  expectAllOk,
  idIn,
  NO_OVERDRAFT,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';
import {
  CHECKOUT,
  lackOfRelease,
  RELEASE_0_1,
  RELEASE_0_2,
  SETTINGS_0_2,
  unpackRelease,
} from './support/releases.ts';

const DEPOSIT = 1_000_000n;
const CUSTOMERS_A_CLIENT = 8;
const WAIT_MS = 60_000;
/** With these links every customer has a crossing open nearly all the time. */
const SLOW_LINKS = [{ from: '*', to: '*', delayMs: 15 }];

/** Books transfers between units of every kind, and keeps the balances that must come of them. */
class Customers {
  readonly balances: Map<bigint, bigint>;
  /** How many rounds of all kinds are through. */
  rounds = 0;
  readonly #accounts: readonly bigint[];

  constructor(accounts: readonly bigint[]) {
    this.#accounts = accounts;
    this.balances = new Map(accounts.map((account) => [account, DEPOSIT]));
  }

  /** Accounts that follow each other are in different units. */
  accountsFrom(first: number): [bigint, bigint, bigint] {
    const at = (step: number) => this.#accounts[(first + step) % this.#accounts.length]!;
    return [at(0), at(1), at(2)];
  }

  async book(client: EvenkeelClient, ...members: NewTransfer[]): Promise<void> {
    const results = await client.createTransfers(chain(members));
    expect(isChainDone(results), results.map(({ status }) => status).join()).toBe(true);
    for (const { debitAccountId, creditAccountId, amount, flags = 0 } of members) {
      if ((flags & TransferFlag.pending) !== 0) continue;
      this.balances.set(debitAccountId, this.balances.get(debitAccountId)! - amount);
      this.balances.set(creditAccountId, this.balances.get(creditAccountId)! + amount);
    }
  }

  /** Each customer begins with another kind, so that all kinds are under way at any time. */
  async keepBooking(client: EvenkeelClient, customer: number, signal: AbortSignal): Promise<void> {
    const [a, b, c] = this.accountsFrom(customer);
    const book = (...members: NewTransfer[]) => this.book(client, ...members);
    const held = async (timeout = 0) => {
      const hold = pending(payment(a, b, 20n), timeout);
      await book(hold);
      return hold;
    };
    const nobody = await idIn(client, (customer % UNITS) + 1);
    const kinds = [
      () => book(payment(a, b, 3n)),
      async () => book(post(await held(), { id: id(), amount: 11n })),
      async () => book(voidOf(await held(), { id: id() })),
      () => held(1),
      () => book(payment(a, b, 7n), payment(b, c, 5n)),
      async () => book(post(await held(), { id: id(), amount: 20n }), payment(b, c, 1n)),
      async () => expect((await client.transfer(payment(b, nobody, 9n))).ok).toBe(false),
    ];
    for (let turn = customer; !signal.aborted; turn += 1) {
      await kinds[turn % kinds.length]!();
      if (turn % kinds.length === 0) this.rounds += 1;
    }
  }
}

async function evenkeel(...args: string[]): Promise<string> {
  const end = await run(onTestFinished, args);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  return end.stdout;
}

test('servers of 0.2.0 are upgraded one by one while crossings of every kind are open', async ({
  skip,
}) => {
  const lack = lackOfRelease(RELEASE_0_1) ?? lackOfRelease(RELEASE_0_2);
  skip(lack !== null, lack ?? '');
  const root = tempFolder(onTestFinished);
  const at = (...path: string[]) => join(root, ...path);
  for (const release of [RELEASE_0_1, RELEASE_0_2]) unpackRelease(release, at(release));
  symlinkSync(at(RELEASE_0_2), at('installed'));
  const command = [process.execPath, at('installed/cmd/main.ts'), 'server'];
  const settings = { ...SETTINGS_0_2, links: SLOW_LINKS };
  const cluster = await startCluster(onTestFinished, at('cluster'), settings, { command });
  const old: { EvenkeelClient: typeof EvenkeelClient } = await import(
    at(RELEASE_0_2, 'client/index.ts')
  );
  const clients = [EvenkeelClient, old.EvenkeelClient].flatMap((Client) =>
    cluster.servers.map((server) => new Client({ addresses: addressesFrom(cluster, server.id) })),
  );
  onTestFinished(() => {
    for (const one of clients) one.close();
  });
  const client = clients[0]!;
  await openBank(client);
  const openings = Array.from({ length: 3 * UNITS }, (_, i) => {
    return [
      `account ${i}`,
      { unit: (i % UNITS) + 1, flags: NO_OVERDRAFT, balance: DEPOSIT },
    ] as const;
  });
  const accounts = Object.values(await openPlaced(client, Object.fromEntries(openings)));
  const customers = new Customers(accounts);
  const [a, b, c] = customers.accountsFrom(0);
  const oldHolds = [pending(payment(a, b, 40n)), pending(payment(b, c, 50n))] as const;
  for (const hold of oldHolds) await customers.book(client, hold);
  const servers = ['--servers', cluster.addresses.join()];
  await evenkeel('audit', 'export', at('before'), ...servers);

  const over = new AbortController();
  const upgrade = async () => {
    const keepsBooking = async () => {
      const goal = customers.rounds + clients.length * CUSTOMERS_A_CLIENT;
      await until('customers to book on', WAIT_MS, () => customers.rounds >= goal);
      const { crossings } = await client.openCrossings({ unit: 1 });
      expect(crossings.length).toBeGreaterThan(0);
    };
    rmSync(at('installed'));
    symlinkSync(CHECKOUT, at('installed'));
    for (const server of cluster.servers) {
      await keepsBooking();
      await cluster.restart(server.id);
    }
    await until('the new rules', WAIT_MS, async () => {
      const { units } = await client.topology();
      return units.every(({ ruleVersion }) => ruleVersion === RELEASE.ruleVersion);
    });
    await keepsBooking();
  };
  await Promise.all([
    upgrade().finally(() => over.abort()),
    ...Array.from({ length: clients.length * CUSTOMERS_A_CLIENT }, (_, i) =>
      customers.keepBooking(clients[i % clients.length]!, i, over.signal),
    ),
  ]);

  // The client of 0.2.0 resolves holds of the old rules, and books what only the new rules take.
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

  const ids = [...customers.balances.keys()];
  await until('the last holds to expire', WAIT_MS, async () => {
    const now = await client.lookupAccounts(ids);
    return now.every((one) => one.debitsPending + one.creditsPending === 0n);
  });
  const booked = await oldClient.lookupAccounts(ids);
  expect(booked.map(balanceOf)).toEqual([...customers.balances.values()]);
  for (const one of [client, oldClient]) expect((await one.trialBalance()).wrong).toEqual([]);

  const since = ['--since', at('before/epochs/checkpoint')];
  await evenkeel('audit', 'export', at('all'), ...since, ...servers);
  await evenkeel('audit', 'export', at('one'), '--account', formatId(leaving), ...servers);
  for (const release of [at(RELEASE_0_1), at(RELEASE_0_2), CHECKOUT]) {
    for (const bundle of [[at('all'), ...since], [at('one')]]) {
      const program = join(release, 'ledger/audit/bundle/verify.mjs');
      const args = [program, ...bundle, '--policy', at('cluster/policy.txt')];
      const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
      expect.soft(stdout, args.join(' ')).toMatch(/\nVERIFIED\n$/);
    }
  }

  await evenkeel('backup', at('backup'), ...servers);
  await new Views(cluster).untilLevel();
  await cluster.stop();
  expect(verifyFiles(cluster)).toEqual([]);
  await evenkeel('restore', at('backup'), '--into', at('restored'));
  const restored = await startCluster(onTestFinished, at('restored'));
  const afterwards = connect(onTestFinished, restored.addresses);
  expect(await afterwards.lookupAccounts(ids)).toEqual(booked);
  expectAllOk([await afterwards.transfer(payment(a, b, 1n))]);
  expect((await afterwards.trialBalance()).wrong).toEqual([]);
}, 400_000);
