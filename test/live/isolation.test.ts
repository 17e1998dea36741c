import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { GrpcStatus } from '../../client/connection/call-end.ts';
import { encodeTransfers } from '../../client/encode.ts';
import { AMOUNT_ALL, type EvenkeelClient, TransferFlag } from '../../client/index.ts';
import { clientsOf } from '../../live/cluster/clients.ts';
import { until } from '../../live/until.ts';
import { connect, startBalancedCluster, startCluster, UNITS } from './support/cluster.ts';
import { type Defer, forFile, tempFolder } from './support/defer.ts';
import { HISTORIES, type Trial } from './support/histories.ts';
import {
  balancesOf,
  EUR,
  expectAllOk,
  idIn,
  NO_OVERDRAFT,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';
import { RELEASE_0_2, SETTINGS_0_2, unpackRelease, whyNoRelease } from './support/releases.ts';
import { Wire } from './support/wire.ts';

/** Slow links keep a crossing open for some 200 ms, and the lags of the trials cover that time. */
const SLOW_LINKS = [{ from: '*', to: '*', delayMs: 20, jitterMs: 10 }];
const TRIALS = 48;
const LAG_STEP_MS = 5;
const ROUNDS_MAX = 10;

/** Starts servers of this checkout, or of the release that this command runs. */
async function slowCluster(defer: Defer, release?: readonly string[]): Promise<EvenkeelClient[]> {
  const overrides = { links: SLOW_LINKS, ...(release && SETTINGS_0_2) };
  const more = release && { command: [...release, 'server'] };
  // Some histories need the leaders of their units on different servers.
  const cluster = await startBalancedCluster(defer, tempFolder(defer), overrides, more);
  const clients = clientsOf(cluster);
  await openBank(clients[0]!);
  return clients;
}

/** Runs a history with every lag at once, over all units and servers. Counts the wrong outcomes. */
async function countWrong(
  name: string,
  clients: readonly EvenkeelClient[],
  oneMoment: Trial['oneMoment'],
): Promise<number> {
  const { units } = await clients[0]!.topology();
  const trials = Array.from({ length: TRIALS }, (_, i) => {
    const unit = (step: number) => ((i + (i % 8 < 4 ? step : UNITS - step)) % UNITS) + 1;
    return HISTORIES[name]!({
      one: clients[i % 3]!,
      other: clients[(i + 1) % 3]!,
      beside: (id) => clients[units[id - 1]!.leaderServerId - 1] ?? clients[0]!,
      units: [unit(0), unit(1), unit(2)],
      lagMs: i * LAG_STEP_MS,
      oneMoment,
    });
  });
  return (await Promise.all(trials)).filter(Boolean).length;
}

// This shows that the trials hit the moments in which the histories can happen.
describe('on servers of 0.2.0 it happens that', () => {
  const defer = forFile();
  const lack = whyNoRelease(RELEASE_0_2);
  let clients: EvenkeelClient[];
  beforeAll(async () => {
    if (lack !== null) return;
    const release = unpackRelease(RELEASE_0_2, join(tempFolder(defer), 'release'));
    clients = await slowCluster(defer, release);
  });

  test.for(Object.keys(HISTORIES))('%s', async (name, { skip }) => {
    skip(lack !== null, lack ?? '');
    let [wrong, rounds] = [0, 0];
    for (; wrong === 0 && rounds < ROUNDS_MAX; rounds += 1) {
      wrong = await countWrong(name, clients, {});
    }
    console.log(`${wrong} of ${rounds * TRIALS} times: ${name}`);
    expect(wrong).toBeGreaterThan(0);
  });
});

describe('on these servers', () => {
  const defer = forFile();
  let clients: EvenkeelClient[];
  beforeAll(async () => {
    clients = await slowCluster(defer);
  });

  test.for(Object.keys(HISTORIES))('it never happens that %s', async (name) => {
    for (let round = 0; round < 2; round += 1) {
      expect(await countWrong(name, clients, { consistent: true })).toBe(0);
    }
  });

  test('a sweep of an account that always has open crossings ends', async () => {
    const client = clients[0]!;
    const { busy, shop, savings } = await openPlaced(client, {
      busy: { unit: 1, flags: NO_OVERDRAFT, balance: 1_000_000n },
      shop: { unit: 2 },
      savings: { unit: 3 },
    });
    let isSwept = false;
    let paid = 0n;
    const keepPaying = async (payer: EvenkeelClient) => {
      while (!isSwept) {
        const { ok } = await payer.transfer(payment(busy, shop, 1n));
        if (ok) paid += 1n;
      }
    };
    const sweep = async () => {
      await until('payments to flow', 60_000, () => paid > 300n);
      return client.transfer(payment(busy, savings, AMOUNT_ALL, TransferFlag.balancingDebit));
    };
    const [swept] = await Promise.all([
      sweep().finally(() => {
        isSwept = true;
      }),
      ...Array.from({ length: 60 }, (_, i) => keepPaying(clients[i % 3]!)),
    ]);
    expect(swept.ok).toBe(true);
    expect(await balancesOf(client, [busy, shop, savings])).toEqual([0n, paid, 1_000_000n - paid]);
  });

  test('a payroll of 8,000 from an account with just enough money takes one round', async () => {
    const client = clients[0]!;
    const staff = await Promise.all(
      Array.from({ length: 8_000 }, (_, i) => idIn(client, (i % UNITS) + 1)),
    );
    expectAllOk(await client.createAccounts(staff.map((id) => ({ id, ledger: EUR, code: 1 }))));
    // A follower hears of a commit later, and would count the firm's funding among the payroll's entries.
    const indexes = async () => {
      const views = await Promise.all(clients.map((one) => one.topology()));
      return views[0]!.units.map((_, i) =>
        Math.max(...views.map(({ units }) => units[i]!.commitIndex)),
      );
    };
    const fewest = new Array<number>(UNITS).fill(Infinity);
    // Idle units write an entry now and then too, so the least of three payrolls counts.
    for (let month = 0; month < 3; month += 1) {
      const { firm } = await openPlaced(client, {
        firm: { unit: 1, flags: NO_OVERDRAFT, balance: 8_000n * 25n },
      });
      const before = await indexes();
      expectAllOk(await client.createTransfers(staff.map((id) => payment(firm, id, 25n))));
      expect(await balancesOf(client, [firm, ...staff.slice(0, UNITS)])).toEqual([
        0n,
        ...fewest.map(() => 25n * BigInt(month + 1)),
      ]);
      for (const [i, index] of (await indexes()).entries()) {
        fewest[i] = Math.min(fewest[i]!, index - before[i]!);
      }
    }
    // The firm's unit takes the request, and then the answer of each other unit.
    expect(fewest[0]).toBeLessThanOrEqual(UNITS);
    expect(fewest.slice(1)).toEqual([1, 1, 1]);
  });
});

test('a transfer that waits for a unit that is down ends as unavailable, and its id still works', async () => {
  const cluster = await startCluster(
    onTestFinished,
    tempFolder(onTestFinished),
    {},
    { serversPerZone: [2, 2, 1] },
  );
  // Only the far server holds all units, and so knows their voters.
  const all = connect(onTestFinished, cluster.addresses.slice(-1));
  let lists: (readonly number[])[] = [];
  await until('every unit to have three voters', 60_000, async () => {
    const { units } = await all.topology();
    lists = units.map(({ placement }) => placement?.servers ?? []);
    return units.every(({ voters }) => voters.length === 3);
  });
  // Without these two servers unit 1 has no majority, while the home unit keeps its own.
  const home = lists.findIndex((list) => lists[0]!.some((server) => !list.includes(server))) + 1;
  const isAtHome = (server: number) => Number(lists[home - 1]!.includes(server));
  const lost = lists[0]!.toSorted((a, b) => isAtHome(a) - isAtHome(b)).slice(0, 2);
  const left = cluster.servers.filter(({ id }) => !lost.includes(id));
  const client = connect(onTestFinished, [left[0]!.address]);
  await openBank(client);
  const { a, b, c } = await openPlaced(client, {
    a: { unit: home, flags: NO_OVERDRAFT, balance: 100n },
    b: { unit: home },
    c: { unit: home },
  });
  const [mistyped, waiting] = [payment(a, await idIn(client, 1), 60n), payment(a, b, 60n)];

  for (const server of lost) cluster.kill(server, 'SIGKILL', { hold: true });
  const undecided = client.transfer(mistyped, { timeoutMs: 150_000 });
  await until('the crossing to be open', 60_000, async () => {
    return (await client.openCrossings({ unit: home })).crossings.length > 0;
  });
  // This one is covered however the crossing ends.
  expectAllOk([await client.transfer(payment(a, b, 40n))]);
  // The client would try again and hide the server's answer.
  const wire = new Wire(onTestFinished, left[0]!.address);
  const end = await wire.unary('CreateTransfers', encodeTransfers([waiting], false));
  expect(end).toMatchObject({ code: GrpcStatus.unavailable, responses: [] });

  // A program that keeps sending to the dead unit holds up no other.
  const stubborn = connect(onTestFinished, [left[0]!.address]);
  const dead = mistyped.creditAccountId;
  const payments = (length: number) =>
    Array.from({ length }, (_, i) => (i % 2 ? payment(c, dead, 1n) : payment(dead, c, 1n)));
  const stuck = Promise.allSettled([
    ...payments(20_000).map((one) => stubborn.transfer(one)),
    ...Array.from({ length: 40 }, () => stubborn.createTransfers(payments(2_000))),
  ]);
  await until('its crossings to be open', 60_000, async () => {
    return (await client.openCrossings({ unit: home })).crossings.length > 10;
  });
  for (let i = 0; i < 50; i += 1) {
    expectAllOk([await client.transfer(payment(c, b, 1n))]);
    expectAllOk(await client.createTransfers([payment(b, c, 1n)]));
  }
  stubborn.close();
  await stuck;

  await Promise.all(lost.map((server) => cluster.restart(server)));
  expect((await undecided).ok).toBe(false);
  expect((await client.transfer(waiting)).status).toBe('created');
  expect(await balancesOf(client, [a, b])).toEqual([0n, 100n]);
});
