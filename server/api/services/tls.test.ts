import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect } from 'node:tls';
import { Client, credentials, type ServiceError, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { until } from '../../../live/until.ts';
import { useTurnClock } from '../../../proto/testing/clock.ts';
import { DAY_MS } from '../../../proto/time.ts';
import { Trailer } from '../../../proto/trailers.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import { type CertPair, KeyUse } from '../../system/tls/certificate.ts';
import {
  type CertSubject,
  issueCa,
  issueCert,
  issueClient,
  issueServer,
  validFor,
} from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import type { ServerTls, ServerTlsOptions } from '../../system/tls/server-tls.ts';
import { FUTURE, PAST, TestPki } from '../../system/tls/testing/test-pki.ts';
import type { TransportLimits } from './connection-limiter.ts';
import { Harness } from './testing/harness.ts';

const MEMBERS = [1, 2].map((id) => ({ id, certName: `server-${id}` }));
const TOPOLOGY = '/evenkeel.v1.Cluster/GetTopology';
const COSIGN = '/evenkeel.v1.Audit/Cosign';
const pass = (bytes: Buffer) => bytes;

let pki: TestPki;
let tls: ServerTls;
let harness: Harness;

beforeEach(() => {
  pki = new TestPki();
});
afterEach(() => {
  harness.stop();
  pki.remove();
});

async function start(
  options: Partial<ServerTlsOptions> = {},
  limits: Partial<TransportLimits> = {},
) {
  tls = await pki.open(1, options);
  harness = await new Harness(undefined, limits, { tls, members: () => MEMBERS }).start();
}

function clientOf(pair: CertPair | null): Client {
  const own = pair === null ? [] : [pemOf(pair).key, pemOf(pair).cert];
  const [ca, key, cert] = [pemOf(pki.ca).cert, ...own].map((text) => Buffer.from(text));
  const client = new Client(harness.address, credentials.createSsl(ca, key, cert), {
    'grpc.ssl_target_name_override': 'server-1',
  });
  onTestFinished(() => client.close());
  return client;
}

function errorOf(client: Client, path = TOPOLOGY): Promise<ServiceError | null> {
  return new Promise((end) => client.makeUnaryRequest(path, pass, pass, Buffer.alloc(0), end));
}

function odd(subject: Partial<CertSubject>, ca: CertPair | null = pki.ca): CertPair {
  const usual = { commonNames: ['cards'], hosts: [], uses: [KeyUse.client] };
  return issueCert({ ...usual, ...subject }, ca, validFor(1));
}

function kept<S extends Socket>(socket: S): S {
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => {}).resume();
}

const tcp = () => kept(connectTcp(hostAndPort(harness.address)));
const closed = (socket: Socket) => new Promise((resolve) => socket.once('close', resolve));

function secure(options: ConnectionOptions = {}) {
  const own = { ...pemOf(odd({})), ca: pemOf(pki.ca).cert, ALPNProtocols: ['h2'] };
  return kept(connect({ ...hostAndPort(harness.address), ...own, ...options }));
}

describe('a client', () => {
  const forger = () => ({ ...pki.ca, key: issueCa('forger').key });

  it.each<[string, () => CertPair | null, RegExp]>([
    ['missing', () => null, /no certificate/],
    ['expired', () => issueClient(pki.ca, 'cards', PAST), /"CN=cards" expired at/],
    ['not valid yet', () => issueClient(pki.ca, 'cards', FUTURE), /not valid before/],
    ['of another CA', () => issueClient(issueCa('other'), 'cards'), /not signed by.*CN=other/],
    ['forged', () => issueClient(forger(), 'cards'), /not signed by/],
    ['expired and forged', () => issueClient(forger(), 'cards', PAST), /not signed by/],
    ['signed by a client', () => issueClient(odd({}), 'admin'), /not signed by/],
    [
      "self-signed in a server's name",
      () => odd({ hosts: ['server-2'], uses: [KeyUse.server, KeyUse.client] }, null),
      /not signed by/,
    ],
    ['a wildcard', () => odd({ commonNames: ['*.bank'] }), /wildcard/],
    ['of no name', () => odd({ commonNames: [], hosts: ['10.0.0.1'] }), /no common name/],
    ['of a name with two lines', () => odd({ commonNames: ['a\nb'] }), /printable/],
    ['of no use for clients', () => odd({ uses: [KeyUse.server] }), /clientAuth/],
  ])('is told why if its certificate is %s', async (_, pair, why) => {
    await start();
    const client = clientOf(pair());
    const error = await errorOf(client);
    expect(error?.details).toMatch(why);
    expect(error?.code).toBe(status.UNAUTHENTICATED);
    expect(error?.metadata.get(Trailer.nothingDone)).toEqual(['unauthenticated']);
    expect(await errorOf(client, '/grpc.health.v1.Health/Check')).toBeNull();
  });

  it('may come by way of intermediate CAs', async () => {
    await start();
    const upper = odd({ commonNames: ['upper'], uses: 'ca' });
    const lower = odd({ commonNames: ['lower'], uses: 'ca' }, upper);
    expect(await errorOf(clientOf(issueClient(lower, 'cards')))).toBeNull();
  });

  it('needs the very intermediate that clientCaFile holds', async () => {
    const apps = odd({ commonNames: ['apps'], uses: 'ca' }, issueCa('root'));
    await start({ clientCaFile: pki.writeCas('apps', apps) });
    expect(await errorOf(clientOf(issueClient(apps, 'cards')))).toBeNull();
    expect((await errorOf(clientOf(odd({}))))?.details).toMatch(/tls.clientCaFile/);
  });

  it.each([
    ['off', status.UNAUTHENTICATED, status.UNAUTHENTICATED],
    ['loopback', undefined, status.PERMISSION_DENIED],
    // The call has reached its handler, which has no audit log here.
    ['all', undefined, status.FAILED_PRECONDITION],
  ] as const)('speaks plaintext as far as %s allows', async (plaintext, asUser, asServer) => {
    await start({ plaintext });
    expect((await errorOf(harness.client))?.code).toBe(asUser);
    expect((await errorOf(harness.client, COSIGN))?.code).toBe(asServer);
  });

  it('is no server, whatever its certificate says', async () => {
    const apps = issueCa('apps');
    await start({ clientCaFile: pki.writeCas('apps', apps, pki.ca) });
    for (const pair of [
      issueServer(apps, ['server-2']),
      issueServer(pki.ca, ['server-9']),
      odd({ commonNames: ['server-2'], uses: [KeyUse.server, KeyUse.client] }),
      odd({ hosts: ['server-2'] }),
    ]) {
      expect((await errorOf(clientOf(pair), COSIGN))?.code).toBe(status.PERMISSION_DENIED);
    }
    for (const pair of [
      odd({ commonNames: [], hosts: ['server-2'], uses: [KeyUse.server, KeyUse.client] }, apps),
      odd({ commonNames: [], uris: ['server-2'], uses: [KeyUse.server, KeyUse.client] }),
    ]) {
      const error = await errorOf(clientOf(pair), COSIGN);
      expect(error?.details).toMatch(/(dns|uri):server-2 has no role/);
    }
    const server = clientOf(issueServer(pki.ca, ['server-2']));
    expect((await errorOf(server, COSIGN))?.details).toMatch(/^audit_off/);
  });

  it('must connect again when its CA has left the file, and is refused then', async () => {
    const apps = issueCa('apps');
    await start({ clientCaFile: pki.writeCas('apps', apps) });
    const client = clientOf(issueClient(apps, 'cards'));
    const stream = client.makeBidiStreamRequest('/evenkeel.v1.Ledger/SubmitTransfers', pass, pass);
    const ended = once(stream, 'error');
    expect(await errorOf(client)).toBeNull();
    pki.writeCas('apps', issueCa('newer'));
    await tls.reload();
    expect((await errorOf(client))?.code).toBe(status.UNAVAILABLE);
    expect(await ended).toMatchObject([{ code: status.UNAVAILABLE }]);
    expect((await errorOf(client))?.code).toBe(status.UNAUTHENTICATED);
  });

  it('loses its connection when its certificate expires, and a server does not', async () => {
    await start();
    const client = clientOf(odd({}));
    const server = clientOf(issueServer(pki.ca, ['server-2'], validFor(1)));
    expect([await errorOf(client), await errorOf(server)]).toEqual([null, null]);
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * DAY_MS });
    onTestFinished(() => void vi.useRealTimers());
    expect((await errorOf(client))?.details).toMatch(/expired at/);
    expect(await errorOf(server)).toBeNull();
  });
});

describe("the users' port", () => {
  beforeEach(() => useTurnClock());

  it('speaks TLS 1.3 alone and resumes no session, with new files too', async () => {
    await start();
    for (let round = 0; round < 2; round += 1) {
      const old = once(secure({ maxVersion: 'TLSv1.2' }), 'secureConnect');
      await expect(old).rejects.toThrow(/protocol version/);
      const [session] = await once(secure(), 'session');
      const again = secure({ session });
      await once(again, 'secureConnect');
      expect(again.isSessionReused()).toBe(false);
      expect(again.getPeerCertificate().serialNumber).toBe(tls.state.serialNumber);
      pki.writeServer(1);
      await tls.reload();
    }
  });

  /** Shakes hands until `bytesMax` are sent, and then does `stop` to the connection. */
  function breakOff(bytesMax: number, stop: (socket: Socket) => void): Promise<void> {
    const socket = tcp();
    const { promise, resolve } = Promise.withResolvers<void>();
    let left = bytesMax;
    const wire = new Duplex({
      read: () => {},
      write: (chunk: Buffer, _, next) => {
        const part = chunk.subarray(0, left);
        left -= part.length;
        socket.write(part, () => (left > 0 ? next() : resolve()));
      },
    });
    socket.on('data', (chunk) => wire.push(chunk)).once('close', () => resolve());
    secure({ socket: wire }).write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'.padEnd(bytesMax, '\0'));
    return promise.then(() => stop(socket));
  }

  it.each<[string, (socket: Socket) => void]>([
    ['leave', (socket) => socket.end()],
    ['reset', (socket) => socket.destroyed || socket.resetAndDestroy()],
    ['send garbage', (socket) => socket.end(Buffer.alloc(300, 0x17))],
  ])('keeps nothing of callers that %s at any point of a handshake', async (_, stop) => {
    await start();
    const points = [0, 1, 4, 5, ...Array.from({ length: 30 }, (_, i) => 100 * (i + 1))];
    await Promise.all(points.map((bytes) => breakOff(bytes, stop)));
    expect(await errorOf(clientOf(odd({})))).toBeNull();
    await until('one connection', 5_000, () => harness.limiter.connections === 1);
  });

  it('hangs up on garbage', async () => {
    await start();
    for (const garbage of ['GET / HTTP/1.1\r\n\r\n', '\x16'.repeat(6e3), '\x16'.repeat(1e5)]) {
      const socket = tcp();
      socket.write(garbage);
      await closed(socket);
    }
    expect(await errorOf(clientOf(odd({})))).toBeNull();
  });

  it('serves a client while a thousand others are silent, some within their handshakes', async () => {
    await start();
    const silent: Socket[] = [];
    while (silent.length < 1_000) {
      const more = Array.from({ length: 100 }, tcp);
      await Promise.all(more.map((socket) => once(socket, 'connect')));
      for (const socket of more.slice(50)) socket.write('\x16');
      silent.push(...more);
    }
    const stalled: Socket[] = [];
    const stall = () => breakOff(1_800, (socket) => stalled.push(socket));
    await Promise.all(Array.from({ length: 16 }, stall));
    expect(await errorOf(clientOf(odd({})))).toBeNull();
    expect(stalled.filter(({ destroyed }) => destroyed)).toEqual([]);
  });

  it('serves a client beside a flood of refused calls', async () => {
    await start();
    const stranger = clientOf(null);
    const flood = Promise.all(Array.from({ length: 500 }, () => errorOf(stranger)));
    expect(await errorOf(clientOf(odd({})))).toBeNull();
    expect(new Set((await flood).map((error) => error?.code))).toEqual(
      new Set([status.UNAUTHENTICATED]),
    );
  });

  it('turns away one connection too many that has spoken already', async () => {
    await start({ plaintext: 'all' }, { connections: 0 });
    for (const open of [tcp, secure]) {
      const socket = open();
      socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
      await closed(socket);
    }
    await until('no connection', 1_000, () => harness.limiter.connections === 0);
  });
});
