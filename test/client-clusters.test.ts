import { credentials, Client as GrpcClient, Metadata, Server, status } from '@grpc/grpc-js';
import { HealthImplementation } from 'grpc-health-check';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { type ClientEvent, type ClientOptions, EvenkeelClient } from '../client/index.ts';
import { until, useTurnClock } from '../proto/testing/clock.ts';
import { Harness } from '../server/api/services/testing/harness.ts';
import type { Predecessor } from '../server/core/registry/predecessor.ts';
import { bind } from '../server/system/net/bind.ts';

beforeEach(() => useTurnClock());

const [A, B, C] = ['a'.repeat(32), 'b'.repeat(32), 'c'.repeat(32)];
const REFUSED = { code: 'other_cluster', message: expect.stringContaining('restart the program') };

function former(clusterId: string, resendFrom: string): Predecessor {
  return { clusterId, resendFrom, isLossless: false, events: [], peerAddresses: [], notice: '' };
}

async function serve(clusterId: string, formers: Predecessor[] | null = []): Promise<Harness> {
  const server = new Harness(undefined, {}, null, { clusterId, formers: () => formers });
  onTestFinished(() => server.stop());
  return server.start();
}

function clientOf(servers: readonly { address: string }[], more: Partial<ClientOptions> = {}) {
  const told: ClientEvent[] = [];
  const client = new EvenkeelClient({
    addresses: servers.map(({ address }) => address),
    retryWindowMs: 300,
    onEvent: (event) => event.kind === 'succeeded' && told.push(event),
    ...more,
  });
  onTestFinished(() => client.close());
  return { client, told };
}

const transfer = (id: bigint) => ({
  ...{ id, debitAccountId: 1n, creditAccountId: 2n },
  ...{ amount: 5n, ledger: 978, code: 1 },
});
const WRITES = {
  call: (client: EvenkeelClient, id: bigint) => client.createTransfers([transfer(id)]),
  stream: (client: EvenkeelClient, id: bigint) => client.transfer(transfer(id)),
};

it.each(['call', 'stream'] as const)(
  'the very first request, unanswered in a %s, is not sent again to another cluster',
  async (kind) => {
    const [own, other] = [await serve(A), await serve(B)];
    own.gateway.holding = true;
    const { client } = clientOf([own, other], { stallTimeoutMs: 50, retryWindowMs: 500 });
    const ended = WRITES[kind](client, 7n).catch((error: unknown) => error);
    await until(() => own.gateway.started > 0);
    own.stop();
    expect(await ended).toMatchObject({
      code: 'outcome_unknown',
      message: expect.stringContaining('other_cluster'),
    });
    expect(other.gateway.started).toBe(0);
  },
);

it('another cluster refuses writes, pages and watches at once, and says what to do', async () => {
  const restored = await serve(B);
  const { client } = clientOf([restored], { clusterId: A, retryWindowMs: Infinity });
  await expect(WRITES.call(client, 1n)).rejects.toMatchObject(REFUSED);
  await expect(WRITES.stream(client, 1n)).rejects.toMatchObject(REFUSED);
  await expect(Array.fromAsync(client.queryTransfers({}))).rejects.toMatchObject(REFUSED);
  await expect(client.watch({ unit: 1, after: 0n }).next()).rejects.toMatchObject(REFUSED);
  expect([restored.gateway.started, restored.feeds.opened]).toEqual([0, []]);
});

it('a watch is not resumed in another cluster', async () => {
  const [own, other] = [await serve(A), await serve(B)];
  [own.feeds.last, other.feeds.last] = [1, 9];
  const events = clientOf([own, other]).client.watch({ unit: 1, after: 0n });
  await events.next();
  own.stop();
  await expect(events.next()).rejects.toThrow('other_cluster');
  expect(other.feeds.opened).toEqual([]);
});

it('a client follows two promotions, reports them once, and never goes back', async () => {
  const old = await serve(A);
  const successor = await serve(C, [former(A, '100'), former(B, '200')]);
  const { client, told } = clientOf([successor, old], { clusterId: A, stallTimeoutMs: 50 });
  await Promise.all([WRITES.call(client, 1n), WRITES.stream(client, 2n)]);
  const { address } = successor;
  expect(told).toEqual([
    { kind: 'succeeded', address, clusterId: C, formerClusterId: A, resendFrom: 100n },
  ]);
  successor.gateway.holding = true;
  const later = await Promise.allSettled([WRITES.call(client, 3n), WRITES.stream(client, 4n)]);
  expect(later.map((end) => end.status)).toEqual(['rejected', 'rejected']);
  expect(old.gateway.started).toBe(0);
});

it('a stream that is open at the predecessor cluster moves to the successor with the client', async () => {
  const [old, successor] = [await serve(A), await serve(B, [former(A, '100')])];
  const { client } = clientOf([old, successor], { stallTimeoutMs: 50, retryWindowMs: 5_000 });
  await WRITES.stream(client, 1n);
  old.gateway.holding = true;
  await WRITES.call(client, 2n);
  old.gateway.holding = false;
  await WRITES.stream(client, 3n);
  expect(old.gateway.transferRequests).toEqual([[1], [2]]);
  expect(successor.gateway.transferRequests).toEqual([[2], [3]]);
});

it("a successor's client sends nothing to a server that is too old to name its cluster", async () => {
  const released = new Server();
  new HealthImplementation({ '': 'SERVING' }).addToServer(released);
  const address = await bind(released, '127.0.0.1:0', () => {});
  onTestFinished(() => released.forceShutdown());
  const successor = await serve(B, [former(A, '100')]);
  const { client } = clientOf([successor, { address }]);
  await client.connect();
  successor.stop();
  // A call that reached that server would fail with `unimplemented`.
  await expect(client.topology()).rejects.toThrow('too old to belong');
});

it('a new member that lacks the registry sends a client on, without calling it foreign', async () => {
  const { client } = clientOf([await serve(B, null)], { clusterId: A, retryWindowMs: 100 });
  await expect(WRITES.call(client, 1n)).rejects.toMatchObject({ code: 'unavailable' });
});

it('a generated client gets the same by metadata', async () => {
  const server = await serve(B, [former(A, '100')]);
  const client = new GrpcClient(server.address, credentials.createInsecure());
  onTestFinished(() => client.close());
  const ask = (id: string) =>
    new Promise((resolve) => {
      const [pass, path] = [(bytes: Buffer) => bytes, '/evenkeel.v1.Cluster/GetTopology'];
      const metadata = Metadata.fromHttp2Headers({ 'evenkeel-cluster': id });
      client
        .makeUnaryRequest(path, pass, pass, Buffer.alloc(0), metadata, (error) => resolve(error))
        .on('metadata', (headers) => resolve(headers.getMap()));
    });
  expect(await ask('any')).toMatchObject({ 'evenkeel-cluster': B });
  expect(await ask(A)).toMatchObject({ 'evenkeel-cluster': B, 'evenkeel-resend-from': '100' });
  expect(await ask(C)).toMatchObject({ code: status.FAILED_PRECONDITION });
  expect(() => clientOf([server], { clusterId: 'B' })).toThrow('clusterId: B, must be 32 hex');
});
