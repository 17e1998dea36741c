import { status } from '@grpc/grpc-js';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { until, useTurnClock } from '../proto/testing/clock.ts';
import { EvenkeelClient } from './client.ts';
import type { ClientOptions } from './options.ts';
import { FakeServer, nothingDone } from './testing/fake-server.ts';
import type { NewTransfer } from './types.ts';

beforeEach(() => useTurnClock());

const transfer = (id: bigint): NewTransfer => ({
  id,
  debitAccountId: 1n,
  creditAccountId: 2n,
  amount: 5n,
  ledger: 978,
  code: 1,
});

async function connect(
  options: Partial<ClientOptions>,
): Promise<{ server: FakeServer; client: EvenkeelClient }> {
  const server = await new FakeServer().start();
  onTestFinished(() => server.kill());
  const client = new EvenkeelClient({ addresses: [server.address], ...options });
  onTestFinished(() => client.close());
  return { server, client };
}

/** Refuses a number of calls, as an overloaded server does. */
function refuse(server: FakeServer, times: number): void {
  const { CreateTransfers } = server.unary;
  const metadata = nothingDone('overloaded');
  metadata.set('grpc-retry-pushback-ms', '20');
  let left = times;
  server.unary.CreateTransfers = (request) => {
    if (left === 0) return CreateTransfers!(request);
    left -= 1;
    const details = 'overloaded: too much to do; nothing of this request was begun. Try again';
    throw { code: status.RESOURCE_EXHAUSTED, details, metadata };
  };
}

it('retries after the delay that the server requests', async () => {
  const { server, client } = await connect({});
  refuse(server, 3);
  expect((await client.createTransfers([transfer(1n)]))[0]!.status).toBe('created');
  expect(server.received).toBe(4);
});

/** The pauses are then 20, 40, 80 and 160 ms. */
function withoutJitter(): void {
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.5);
  onTestFinished(() => random.mockRestore());
}

it('reports overloaded at the deadline, because nothing was begun', async () => {
  withoutJitter();
  const { server, client } = await connect({ retryWindowMs: 250 });
  refuse(server, Number.POSITIVE_INFINITY);
  await expect(client.createTransfers([transfer(1n)])).rejects.toMatchObject({
    code: 'overloaded',
  });
  expect([server.received, server.books.booked.size]).toEqual([4, 0]);
});

it('begins no retry so late that the deadline would leave its outcome unknown', async () => {
  withoutJitter();
  const { server, client } = await connect({});
  await client.createTransfers([transfer(9n)]);
  refuse(server, Number.POSITIVE_INFINITY);
  const codes = new Set<string>();
  // The deadlines lie before, within and after the second try.
  for (let timeoutMs = 20; timeoutMs < 34; timeoutMs += 1) {
    await client
      .createTransfers([transfer(1n)], { timeoutMs })
      .catch(({ code }) => codes.add(code));
  }
  expect([...codes]).toEqual(['overloaded']);
});

it('still retries within a short timeout', async () => {
  const { server, client } = await connect({});
  await client.createTransfers([transfer(9n)]);
  refuse(server, 1);
  const [result] = await client.createTransfers([transfer(1n)], { timeoutMs: 80 });
  expect(result!.status).toBe('created');
});

it('never sends a transfer that stayed queued until its deadline', async () => {
  const { server, client } = await connect({ retryWindowMs: 300, maxInFlight: 1 });
  await client.transfer(transfer(1n));
  server.silent = true;
  const [sent, waiting] = await Promise.allSettled([
    client.transfer(transfer(2n)),
    client.transfer(transfer(3n)),
  ]);
  expect(sent).toMatchObject({ reason: { code: 'outcome_unknown' } });
  expect(waiting).toMatchObject({ reason: { code: 'overloaded' } });
  expect([...server.books.booked.keys()]).toEqual([1n, 2n]);
});

it('releases the slot of a call whose onSent throws', async () => {
  const { client } = await connect({ retryWindowMs: 500 });
  const onSent = () => {
    throw new Error('of the caller');
  };
  for (let i = 1n; i < 20n; i += 1n) {
    await expect(client.createTransfers([transfer(i)], { onSent })).rejects.toThrow(
      'of the caller',
    );
  }
  expect((await client.createTransfers([transfer(20n)]))[0]!.status).toBe('created');
});

it('waits with further calls while answers are late, and closes without them', async () => {
  const { server, client } = await connect({});
  server.silent = true;
  const calls = Array.from({ length: 200 }, (_, i) =>
    client.createTransfers([transfer(BigInt(i + 1))]),
  );
  await until(() => server.received > 0);
  client.close();
  const ends = await Promise.allSettled(calls);
  expect(ends.every(({ status: how }) => how === 'rejected')).toBe(true);
  expect(server.received).toBeLessThan(200);
});

it('keeps a busy member of a group in the rotation', async () => {
  const members = [(await connect({})).server, (await connect({})).server];
  const client = new EvenkeelClient({ addresses: [members.map(({ address }) => address)] });
  onTestFinished(() => client.close());
  const pay = () => client.createTransfers([transfer(1n)]);
  while (members.some(({ received }) => received === 0)) await pay();
  members[0]!.received = 0;
  refuse(members[0]!, 1);
  for (let i = 0; i < 4; i += 1) await pay();
  expect(members[0]!.received).toBe(2);
});
