import http2 from 'node:http2';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { useTurnClock } from '../proto/testing/clock.ts';
import { EvenkeelClient } from './client.ts';
import { ClientError } from './error.ts';
import {
  type Defer,
  GREETING,
  http2Server,
  rawServer,
  swallowingServer,
} from './testing/bad-servers.ts';
import { FakeServer } from './testing/fake-server.ts';
import { encode } from './testing/schema.ts';
import { collectUncaught } from './testing/uncaught.ts';
import type { NewTransfer } from './types.ts';

beforeAll(() => useTurnClock(5));

const TRANSFER: NewTransfer = {
  id: 7n,
  debitAccountId: 1n,
  creditAccountId: 2n,
  amount: 5n,
  ledger: 978,
  code: 1,
};
const SERVER = { id: 4, zone: 'hz1', address: 'a:1', peerAddress: 'a:2' };

/**
 * The window is long enough for each call to get a slot: a client's concurrency limit starts at 8.
 */
const SHORT = { retryWindowMs: 1_000, stallTimeoutMs: 150, silenceTimeoutMs: 150 };

/** All calls of the client. */
const READS: Readonly<Record<string, (client: EvenkeelClient) => Promise<unknown>>> = {
  lookupAccounts: (client) => client.lookupAccounts([1n]),
  lookupTransfers: (client) => client.lookupTransfers([1n]),
  accountTransfers: (client) => client.accountTransfers(1n),
  statement: (client) => client.statement(1n).next(),
  accountBalance: (client) => client.accountBalance(1n),
  queryAccounts: (client) => client.queryAccounts().next(),
  accountPage: (client) => client.accountPage(),
  queryTransfers: (client) => client.queryTransfers().next(),
  transferPage: (client) => client.transferPage(),
  watch: (client) => client.watch({ unit: 1 }).next(),
  ledgers: (client) => client.ledgers(),
  topology: (client) => client.topology(),
  openCrossings: (client) => client.openCrossings({ unit: 1 }),
  trialBalance: (client) => client.trialBalance(),
};
const WRITES: typeof READS = {
  createAccounts: (client) => client.createAccounts([{ id: 1n, ledger: 978, code: 1 }]),
  createTransfers: (client) => client.createTransfers([TRANSFER]),
  transfer: (client) => client.transfer(TRANSFER),
  createLedger: (client) => client.createLedger({ number: 7, currency: 'X', scale: 2 }),
  addServer: (client) => client.addServer(SERVER),
  removeServers: (client) => client.removeServers([4]),
  drainZone: (client) => client.drainZone('hz1'),
  restoreZone: (client) => client.restoreZone('hz1'),
};

const answers = (headers: http2.OutgoingHttpHeaders, body?: Buffer) => (defer: Defer) =>
  http2Server(defer, (stream) => {
    stream.respond(headers, { endStream: body === undefined });
    if (body !== undefined) stream.end(body);
  });
const grpc = (code: number) =>
  answers({
    'content-type': 'application/grpc',
    'grpc-status': code,
    'grpc-message': 'so%20it is',
  });
const resets = (code: number) => (defer: Defer) =>
  http2Server(defer, (stream) => stream.close(code));

/**
 * Each row has a server, and the code with which every call must reject at once. With null the
 * calls are tried again until their time is over.
 */
const SITUATIONS: readonly [
  name: string,
  serve: (defer: Defer) => Promise<string>,
  code: string | null,
][] = [
  ['nobody', async () => '127.0.0.1:1', null],
  ['a machine that swallows connections', swallowingServer, null],
  ['one that says nothing', rawServer, null],
  ['one that closes', (defer) => rawServer(defer, (s) => s.end()), null],
  [
    'another protocol',
    (defer) => rawServer(defer, (socket) => socket.end('SSH-2.0-OpenSSH_9.2\r\n')),
    null,
  ],
  [
    'one that greets and falls silent',
    (defer) => rawServer(defer, (socket) => socket.write(GREETING)),
    null,
  ],
  ['HTTP 401', answers({ ':status': 401 }), 'unauthenticated'],
  ['HTTP 403', answers({ ':status': 403 }), 'permission_denied'],
  [
    'HTTP 404 with a page',
    answers({ ':status': 404, 'content-type': 'text/html' }, Buffer.from('<html>no</html>')),
    'unimplemented',
  ],
  ['HTTP 503', answers({ ':status': 503 }), null],
  [
    'a page instead of gRPC',
    answers({ ':status': 200, 'content-type': 'text/html' }, Buffer.from('<html>log in</html>')),
    null,
  ],
  [
    'a message that is none',
    answers(
      { ':status': 200, 'content-type': 'application/grpc' },
      Buffer.from([0, 0, 0, 0, 3, 0x0a, 0x7f, 1]),
    ),
    null,
  ],
  ['status 1', grpc(1), null],
  ['status 2', grpc(2), null],
  ['status 3', grpc(3), 'invalid_argument'],
  ['status 4', grpc(4), null],
  ['status 5', grpc(5), 'not_found'],
  ['status 6', grpc(6), 'already_exists'],
  ['status 7', grpc(7), 'permission_denied'],
  ['status 8', grpc(8), null],
  ['status 9', grpc(9), 'failed_precondition'],
  ['status 10', grpc(10), null],
  ['status 11', grpc(11), 'invalid_argument'],
  ['status 12', grpc(12), 'unimplemented'],
  ['status 13', grpc(13), null],
  ['status 14', grpc(14), null],
  ['status 15', grpc(15), null],
  ['status 16', grpc(16), 'unauthenticated'],
  ['reset NO_ERROR', resets(0), null],
  ['reset PROTOCOL_ERROR', resets(1), null],
  ['reset INTERNAL_ERROR', resets(2), null],
  ['reset FLOW_CONTROL_ERROR', resets(3), null],
  ['reset SETTINGS_TIMEOUT', resets(4), null],
  ['reset STREAM_CLOSED', resets(5), null],
  ['reset FRAME_SIZE_ERROR', resets(6), null],
  ['reset REFUSED_STREAM', resets(7), null],
  ['reset CANCEL', resets(8), null],
  ['reset COMPRESSION_ERROR', resets(9), null],
  ['reset CONNECT_ERROR', resets(10), null],
  ['reset ENHANCE_YOUR_CALM', resets(11), null],
  ['reset INADEQUATE_SECURITY', resets(12), 'permission_denied'],
  ['reset HTTP_1_1_REQUIRED', resets(13), null],
  [
    'one that hangs up over pings',
    (defer) =>
      http2Server(defer, ({ session }) => {
        session?.goaway(
          http2.constants.NGHTTP2_ENHANCE_YOUR_CALM,
          0,
          Buffer.from('too_many_pings'),
        );
        session?.destroy();
      }),
    null,
  ],
];

async function codeOf(promise: Promise<unknown>): Promise<string> {
  try {
    return `answered ${JSON.stringify(await promise)}`;
  } catch (error) {
    return error instanceof ClientError ? error.code : String((error as Error).stack);
  }
}

async function codesOf(client: EvenkeelClient, calls: typeof READS) {
  const names = Object.keys(calls);
  const codes = await Promise.all(names.map((name) => codeOf(calls[name]!(client))));
  return Object.fromEntries(names.map((name, i) => [name, codes[i]!]));
}

describe('every call reports its outcome only through its promise, when it meets', () => {
  let strays: () => Promise<string[]>;
  beforeAll(() => {
    strays = collectUncaught();
  });
  afterAll(async () => {
    expect(await strays()).toEqual([]);
  });

  it.concurrent.for(SITUATIONS)('%s', async ([, serve, code], { expect, onTestFinished }) => {
    const address = await serve(onTestFinished);
    // A refusal for good must be believed at once, so the client keeps its retry window of a minute
    // here.
    const options = code === null ? SHORT : {};
    const client = new EvenkeelClient({ addresses: [address], ...options });
    onTestFinished(() => client.close());
    const [reads, writes] = await Promise.all([codesOf(client, READS), codesOf(client, WRITES)]);
    expect(new Set(Object.values(reads))).toEqual(new Set([code ?? 'unavailable']));
    // Only the single try knows whether a server may have the request: connection.test.ts checks
    // that.
    const known = code === null ? ['unavailable', 'outcome_unknown'] : [code];
    for (const [name, write] of Object.entries(writes)) expect(known, name).toContain(write);
  });
});

async function serve(): Promise<FakeServer> {
  const server = await new FakeServer().start();
  onTestFinished(() => server.kill());
  server.unary.ListLedgers = () => ({ ledgers: [] });
  return server;
}

describe('a server whose machine swallows connections', () => {
  // All times but that for silence are longer than the test, so only silence can end a try.
  const patient = { retryWindowMs: 300_000, stallTimeoutMs: 300_000, silenceTimeoutMs: 100 };

  it('is left for the next one, by calls, transfers and watchers alike', async () => {
    const healthy = await serve();
    healthy.watch = (_, call) => {
      const events = [{ kind: 2, timestamp: '5', cursor: [1], transfer: { id: [1] } }];
      call.write(encode('WatchEventsResponse', { events }));
    };
    const away = await swallowingServer(onTestFinished);
    const start = () => {
      const client = new EvenkeelClient({ addresses: [away, healthy.address], ...patient });
      onTestFinished(() => client.close());
      return client;
    };
    const results = await Promise.all([
      start().ledgers(),
      start().transfer(TRANSFER),
      start().watch({ unit: 1 }).next(),
    ]);
    expect(results).toMatchObject([[], { ok: true }, { value: { timestamp: 5n } }]);
  });

  it('is asked again when it is the only one', async () => {
    const away = await swallowingServer(onTestFinished);
    const client = new EvenkeelClient({ addresses: [away], ...patient, retryWindowMs: 400 });
    await expect(client.ledgers()).rejects.toThrow(`${away}: no connection`);
  });
});

describe('nothing is thrown outside a promise', () => {
  it('when the client is closed, at any moment, and nobody awaits the calls in flight', async () => {
    const server = await serve();
    const addresses = [server.address, '127.0.0.1:1', await rawServer(onTestFinished)];
    const strays = collectUncaught();
    for (const address of addresses) {
      for (const turns of [0, 1, 2, 4, 8, 16, 32]) {
        const client = new EvenkeelClient({ addresses: [address] });
        void client.ledgers();
        void client.createTransfers([TRANSFER]);
        void client.transfer(TRANSFER);
        for (let turn = 0; turn < turns; turn += 1) await new Promise(setImmediate);
        client.close();
        void client.ledgers();
        void client.transfer(TRANSFER);
      }
    }
    expect(await strays()).toEqual([]);
  });

  it('when a connection opens only after its timeout', async () => {
    const { address } = await serve();
    const strays = collectUncaught();
    const options = { silenceTimeoutMs: 2, retryWindowMs: 100 };
    const clients = Array.from(
      { length: 20 },
      () => new EvenkeelClient({ addresses: [address], ...options }),
    );
    await Promise.all(clients.map((client) => codeOf(client.ledgers())));
    for (const client of clients) client.close();
    expect(await strays()).toEqual([]);
  });

  it("when a caller's own function throws, or closes the client", async () => {
    const { address } = await serve();
    const strays = collectUncaught();
    const client = new EvenkeelClient({ addresses: [address] });
    const onSent = () => {
      throw new Error('of the caller');
    };
    await expect(client.transfer(TRANSFER, { onSent })).rejects.toThrow('of the caller');
    await expect(client.lookupAccounts([1n], { onSent })).rejects.toThrow('of the caller');
    expect((await client.transfer({ ...TRANSFER, id: 8n })).ok).toBe(true);
    const closing = client.transfer({ ...TRANSFER, id: 9n }, { onSent: () => client.close() });
    const behind = client.transfer({ ...TRANSFER, id: 10n });
    expect(await Promise.all([codeOf(closing), codeOf(behind)])).toEqual(['closed', 'closed']);
    expect(await strays()).toEqual([]);
  });
});
