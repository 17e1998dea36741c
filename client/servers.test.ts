import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { until, useTurnClock } from '../proto/testing/clock.ts';
import { EvenkeelClient } from './client.ts';
import type { ClientEvent } from './events.ts';
import type { ClientOptions } from './options.ts';
import { rawServer } from './testing/bad-servers.ts';
import { FakeBooks, FakeServer } from './testing/fake-server.ts';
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

async function serve(books?: FakeBooks): Promise<FakeServer> {
  const server = await new FakeServer(books).start();
  server.unary.GetTopology = () => ({});
  onTestFinished(() => server.kill());
  return server;
}

function connect(addresses: readonly string[], options: Partial<ClientOptions> = {}) {
  const client = new EvenkeelClient({ addresses, ...options });
  onTestFinished(() => client.close());
  return client;
}

it.each([
  ['transfer', (client: EvenkeelClient, id: number) => client.transfer(transfer(id))],
  [
    'createTransfers',
    (client: EvenkeelClient, id: number) => client.createTransfers([transfer(id)]),
  ],
])('%s tells which server answers, and why another one does not', async (_, ask) => {
  const books = new FakeBooks();
  const [first, second] = [await serve(books), await serve(books)];
  const events: ClientEvent[] = [];
  const onEvent = (event: ClientEvent) => events.push(event);
  const client = connect([first.address, second.address], { onEvent });
  await ask(client, 1);
  await ask(client, 2);
  first.kill();
  await ask(client, 3);
  await ask(client, 4);
  const reason = expect.stringContaining(`${first.address}: `);
  expect(events).toEqual([
    { kind: 'connected', address: first.address },
    { kind: 'failed', address: first.address, reason },
    { kind: 'moved', address: second.address, from: first.address, reason },
  ]);
});

it('tells once that nobody is there, and when a server is back', async () => {
  const server = await serve();
  server.kill();
  const kinds: string[] = [];
  const client = connect([server.address], { onEvent: ({ kind }) => kinds.push(kind) });
  const waiting = client.transfer(transfer(1));
  await new Promise((resolve) => setTimeout(resolve, 100));
  expect(kinds).toEqual(['failed']);
  const again = await new FakeServer().start(server.address);
  onTestFinished(() => again.kill());
  await waiting;
  expect(kinds).toEqual(['failed', 'connected']);
});

it.each([
  [
    'throws',
    () => {
      throw new Error('of the listener');
    },
  ],
  [
    'rejects',
    async () => {
      throw new Error('of the listener');
    },
  ],
])('goes on when a listener %s', async (_, onEvent) => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const server = await serve();
  const client = connect([server.address], { onEvent });
  expect((await client.transfer(transfer(1))).ok).toBe(true);
  await until(() => warn.mock.calls.length > 0);
  expect(warn.mock.calls).toEqual([[new Error('of the listener')]]);
});

it('connects to the first server that answers', async () => {
  const server = await serve();
  await connect(['127.0.0.1:1', server.address]).connect();
  expect(server.received).toBe(1);
});

it('says soon what was tried when no server answers', async () => {
  const mute = await rawServer(onTestFinished);
  const client = connect(['127.0.0.1:1', mute], { silenceTimeoutMs: 60 });
  await expect(client.connect()).rejects.toThrow(
    `[unavailable] no server answers (127.0.0.1:1: connect ECONNREFUSED 127.0.0.1:1; ${mute}: `,
  );
});
