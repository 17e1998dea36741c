import { getEventListeners } from 'node:events';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { until, useTurnClock } from '../proto/testing/clock.ts';
import { EvenkeelClient } from './client.ts';
import type { CallOptions, ClientOptions } from './options.ts';
import { swallowingServer } from './testing/bad-servers.ts';
import { FakeServer } from './testing/fake-server.ts';
import type { NewTransfer } from './types.ts';

beforeEach(() => useTurnClock());

const transfer = (id: number): NewTransfer => ({
  id: BigInt(id),
  debitAccountId: 1n,
  creditAccountId: 2n,
  amount: 5n,
  ledger: 978,
  code: 1,
});

type Ask = (client: EvenkeelClient, id: number, options: CallOptions) => Promise<unknown>;

const WRITES: Readonly<Record<string, Ask>> = {
  transfer: (client, id, options) => client.transfer(transfer(id), options),
  createTransfers: (client, id, options) => client.createTransfers([transfer(id)], options),
};
const CALLS: typeof WRITES = {
  ...WRITES,
  lookupTransfers: (client, id, options) => client.lookupTransfers([BigInt(id)], options),
};

function connect(address: string, options: Partial<ClientOptions> = {}): EvenkeelClient {
  const client = new EvenkeelClient({ addresses: [address], ...options });
  onTestFinished(() => client.close());
  return client;
}

async function serve(options: Partial<ClientOptions> = {}) {
  const server = await new FakeServer().start();
  server.unary.LookupTransfers = () => ({});
  onTestFinished(() => server.kill());
  return { server, client: connect(server.address, options) };
}

const listeners = (signal: AbortSignal) => getEventListeners(signal, 'abort').length;

it.each(Object.entries(WRITES))('%s may be booked if it is ended once sent', async (_, ask) => {
  const { server, client } = await serve();
  server.silent = true;
  const { signal, abort } = aborting();
  const aborted = ask(client, 1, { signal });
  await until(() => server.received === 1);
  abort();
  await expect(aborted).rejects.toMatchObject({ code: 'outcome_unknown', cause: 'enough' });
  await expect(ask(client, 2, { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'outcome_unknown',
  });
  expect([...server.books.booked.keys()]).toEqual([1n, 2n]);
  expect(listeners(signal)).toBe(0);
});

it('a read that is ended early never has an unknown outcome', async () => {
  const { server, client } = await serve();
  server.silent = true;
  const { signal, abort } = aborting();
  const aborted = client.lookupTransfers([1n], { signal });
  await until(() => server.received === 1);
  abort();
  await expect(aborted).rejects.toMatchObject({ code: 'aborted', cause: 'enough' });
  await expect(client.lookupTransfers([1n], { timeoutMs: 20 })).rejects.toMatchObject({
    code: 'unavailable',
  });
});

it.each(Object.entries(CALLS))('%s is never sent if it is ended before', async (_, ask) => {
  const { server, client } = await serve();
  await expect(ask(client, 1, { signal: AbortSignal.abort() })).rejects.toMatchObject({
    code: 'aborted',
  });
  await client.lookupTransfers([1n]);
  expect(server.received).toBe(1);
});

it.each(Object.entries(CALLS))(
  '%s ends at once while it waits for a connection, or to try again',
  async (_, ask) => {
    const addresses = [await swallowingServer(onTestFinished), '127.0.0.1:1'];
    for (const address of addresses) {
      const client = connect(address, { silenceTimeoutMs: 60_000 });
      const { signal, abort } = aborting();
      const both = [ask(client, 1, { signal }), ask(client, 2, { timeoutMs: 100 })];
      setTimeout(abort, 60);
      expect(await Promise.allSettled(both)).toMatchObject([
        { reason: { code: 'aborted' } },
        { reason: { code: 'unavailable' } },
      ]);
    }
  },
);

it.each(Object.entries(CALLS))('%s releases its slot', async (_, ask) => {
  const { server, client } = await serve({ maxInFlight: 4 });
  await ask(client, 1, {});
  server.silent = true;
  const { signal, abort } = aborting();
  const ids = Array.from({ length: 100 }, (_, i) => i + 2);
  const all = Promise.allSettled(ids.map((id) => ask(client, id, { signal, timeoutMs: 60_000 })));
  await until(() => server.received > 1);
  expect(listeners(signal)).toBe(1);
  abort();
  expect((await all).every(({ status }) => status === 'rejected')).toBe(true);
  expect(listeners(signal)).toBe(0);
  server.speak();
  await Promise.all(ids.map((id) => ask(client, id + 100, { timeoutMs: 60_000 })));
  // The others were never sent.
  expect(server.received).toBeLessThan(150);
});

it('leaves no timer behind', async () => {
  const { client } = await serve();
  const before = vi.getTimerCount();
  const { signal } = new AbortController();
  const asked = Object.values(CALLS).map((ask) => ask(client, 1, { signal, timeoutMs: 1e9 }));
  await Promise.all(asked);
  // Periodic checks stop when they next find nothing to do.
  await vi.advanceTimersByTimeAsync(1_000);
  expect(vi.getTimerCount()).toBeLessThanOrEqual(before);
  expect(listeners(signal)).toBe(0);
});

it('holds for each page, and for a watch without a server', async () => {
  const { server, client } = await serve();
  server.unary.QueryTransfers = () => ({
    transfers: [{ transfer: { id: [1] } }],
    nextPageToken: [1],
  });
  const { signal, abort } = aborting();
  const pages = client.queryTransfers({}, { signal });
  await pages.next();
  abort();
  await expect(pages.next()).rejects.toMatchObject({ code: 'aborted' });
  const watching = connect('127.0.0.1:1').watch({ unit: 1, timeoutMs: 50 });
  await expect(watching.next()).rejects.toMatchObject({ code: 'unavailable' });
});

it.each([
  { timeoutMs: 0 },
  { timeoutMs: 2 ** 31 },
  { timeoutMs: '5' as never },
  { onSent: 'log' as never },
  { signal: {} as AbortSignal },
])('refuses %j', async (options) => {
  const client = connect('127.0.0.1:1');
  for (const ask of Object.values(CALLS)) {
    await expect(ask(client, 1, options)).rejects.toMatchObject({ code: 'invalid_argument' });
  }
  await expect(client.watch({ unit: 1, ...options }).next()).rejects.toMatchObject({
    code: 'invalid_argument',
  });
});

function aborting(): { signal: AbortSignal; abort: () => void } {
  const controller = new AbortController();
  return { signal: controller.signal, abort: () => controller.abort('enough') };
}

type Run = (client: EvenkeelClient, dryRun: boolean, options: CallOptions) => Promise<unknown>;
const DRY_RUNS: Readonly<Record<string, Run>> = {
  archive: (client, dryRun, options) => client.archive({}, { dryRun, ...options }),
  balanceUnits: (client, dryRun, options) => client.balanceUnits({ apply: !dryRun, ...options }),
  importLoan: ({ bank }, dryRun, options) =>
    bank.importLoan({ ledger: 1, borrower: 1n, dryRun }, options),
  importLoans: ({ bank }, dryRun, options) =>
    bank.importLoans({ ledger: 1, loans: [{ ledger: 1, borrower: 1n, dryRun }] }, options),
  importDeposits: ({ bank }, dryRun, options) =>
    bank.importDeposits({ ledger: 1, dryRun }, options),
};

it.each(Object.entries(DRY_RUNS))('%s may be booked only if it is no dry run', async (_, run) => {
  const { client } = await serve();
  for (const [dryRun, code] of [
    [true, 'aborted'],
    [false, 'outcome_unknown'],
  ] as const) {
    const ending = new AbortController();
    const options = { signal: ending.signal, onSent: () => queueMicrotask(() => ending.abort()) };
    await expect(run(client, dryRun, options)).rejects.toMatchObject({ code });
  }
});
