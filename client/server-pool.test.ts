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

function connect(addresses: readonly (string | string[])[], options: Partial<ClientOptions> = {}) {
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
])('%s reports which server answers, and why another one does not', async (_, ask) => {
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

it('reports once that a server is down, and again when it is back', async () => {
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

it('quickly reports what was tried when no server answers', async () => {
  const mute = await rawServer(onTestFinished);
  const client = connect(['127.0.0.1:1', mute], { silenceTimeoutMs: 60 });
  await expect(client.connect()).rejects.toThrow(
    `[unavailable] no server answers (127.0.0.1:1: connect ECONNREFUSED 127.0.0.1:1; ${mute}: `,
  );
});

/** Returns a client that has a stream to each member of a group of three. */
async function spread(options: Partial<ClientOptions> = {}) {
  const books = new FakeBooks();
  const members = [await serve(books), await serve(books), await serve(books)] as const;
  const far = await serve(books);
  const kinds: string[] = [];
  const onEvent = ({ kind }: ClientEvent) => kinds.push(kind);
  const addresses = [members.map(({ address }) => address), far.address];
  const client = connect(addresses, { onEvent, ...options });
  let ids = 0;
  const pay = () =>
    client.transfer(transfer(++ids)).then(
      ({ status }) => status,
      ({ code }) => code,
    );
  while (members.some(({ streams }) => streams === 0)) await pay();
  for (const member of members) member.received = 0;
  const received = () => members.map((member) => member.received);
  /** Sends each member one transfer, without waiting for answers. */
  const payAtEach = async () => {
    const answers = [];
    for (const count of [1, 2, 3]) {
      answers.push(pay());
      await until(() => received().filter(Boolean).length >= count);
    }
    return answers;
  };
  return { client, members, far, kinds, pay, payAtEach, received };
}

it('sends whole batches to the members of a group round-robin, without a moved event', async () => {
  const { client, kinds, pay, received } = await spread();
  for (const length of [10, 20, 30]) await Promise.all(Array.from({ length }, pay));
  for (const id of [901, 902, 903]) await client.createTransfers([transfer(id)]);
  expect(new Set(received())).toEqual(new Set([11, 21, 31]));
  expect(kinds).toEqual(['connected']);
});

it.each([0, 1, 2])('sends again only what member %d had when it is lost', async (lost) => {
  const { members, far, kinds, payAtEach } = await spread();
  for (const member of members) member.silent = true;
  const answers = await payAtEach();
  members[lost]!.kill();
  await until(() => kinds.includes('failed'));
  for (const member of members) member.speak();
  expect((await Promise.all(answers)).filter((one) => one !== 'created')).toEqual(['exists']);
  expect([far.received, kinds]).toEqual([0, ['connected', 'failed']]);
});

it('goes farther when all members stall, and returns', async () => {
  const { members, far, pay, payAtEach, received } = await spread({ stallTimeoutMs: 100 });
  for (const member of members) member.silent = true;
  expect(await Promise.all(await payAtEach())).toEqual(['exists', 'exists', 'exists']);
  expect(far.received).toBe(3);
  for (const member of members) Object.assign(member, { silent: false, received: 0 });
  vi.advanceTimersByTime(1_000);
  while (received().includes(0)) expect(await pay()).toBe('created');
});

it('has one limit for the streams of a group, and closes them all', async () => {
  const { client, members, pay, payAtEach, received } = await spread({ maxInFlight: 3 });
  for (const member of members) member.silent = true;
  const answers = [...(await payAtEach()), pay()];
  await new Promise((resolve) => setTimeout(resolve, 50));
  expect(received()).toEqual([1, 1, 1]);
  client.close();
  expect(await Promise.all(answers)).toEqual(Array(4).fill('closed'));
});

it('gives up in time on all streams of a group', async () => {
  const { members, payAtEach } = await spread({ retryWindowMs: 200 });
  for (const member of members) member.silent = true;
  expect(await Promise.all(await payAtEach())).toEqual(Array(3).fill('outcome_unknown'));
});
