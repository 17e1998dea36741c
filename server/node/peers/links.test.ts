import { once } from 'node:events';
import { connect, createServer, type Socket, type Server as TcpServer } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { freePorts } from '../../../live/cluster/free-ports.ts';
import { useTurnClock } from '../../../proto/testing/clock.ts';
import { DAY_MS } from '../../../proto/time.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';
import { CLUSTER_VERSION_MIN, RELEASE } from '../../core/release.ts';
import { bind } from '../../system/net/bind.ts';
import { cityLinks, type LinkRule } from '../../system/net/emulation.ts';
import { type CertPair, KeyUse } from '../../system/tls/certificate.ts';
import { issueCa, issueCert, issueClient, issueServer, validFor } from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import { FUTURE, PAST, TestPki } from '../../system/tls/testing/test-pki.ts';
import { encodeFrame } from './encode-frame.ts';
import { MessageReader, prefixed } from './grpc-wire.ts';
import {
  decodeStreamEnd,
  decodeWelcome,
  encodeHello,
  encodeWelcome,
  otherDiskRefusal,
  type PeerHello,
} from './handshake.ts';
import { BACKOFF_MS_MAX, HELD_UNCONNECTED_MS, UNIDENTIFIED_MAX } from './limits.ts';
import { PeerLinks, type PeerLinksOptions } from './links.ts';
import { LANE_METHOD } from './testing/lane-method.ts';

beforeEach(() => useTurnClock(5));

const CLUSTER = '0123456789abcdef0123456789abcdef';
const ZONES = ['', 'hz1', 'hz2', 'sh1'];

const diskOf = (id: number): string => `${id}`.repeat(32);

interface Node {
  readonly id: number;
  readonly links: PeerLinks;
  readonly received: { from: number; message: PeerMessage }[];
  readonly events: string[];
  readonly logs: string[];
  /** Ends everything as if the process had died, so that nobody listens any more. */
  kill(): void;
}

const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

/** Starts server `id` of a cluster in which server n listens on ports[n - 1]. */
async function startNode(
  id: number,
  ports: readonly number[],
  changes: Partial<PeerLinksOptions> = {},
): Promise<Node> {
  const received: Node['received'] = [];
  const events: string[] = [];
  const logs: string[] = [];
  const peers = ports
    .map((port, i) => ({
      id: i + 1,
      zone: ZONES[i + 1]!,
      address: `127.0.0.1:${port}`,
      certName: `server-${i + 1}`,
    }))
    .filter((peer) => peer.id !== id);
  const links = new PeerLinks({
    self: id,
    zone: ZONES[id]!,
    epoch: 1_000 + id,
    clusterId: CLUSTER,
    protocol: { min: 1, max: 2 },
    ruleVersion: RELEASE.ruleVersion,
    disk: diskOf(id),
    founders: [1, 2, 3],
    diskRefusal: ({ serverId, disk }) =>
      disk === diskOf(serverId) ? null : otherDiskRefusal(disk),
    logEnd: () => 0,
    peers,
    tls: null,
    receive: (from, message) => received.push({ from, message }),
    onPeerDown: (peer) => events.push(`down ${peer}`),
    onPeerUp: (peer) => events.push(`up ${peer}`),
    log: (level, text, fields) => logs.push(`${level} ${text} ${JSON.stringify(fields ?? {})}`),
    ...changes,
  });
  await links.listen(`127.0.0.1:${ports[id - 1]}`);
  links.start();
  const kill = () => links.close();
  closers.push(kill);
  return { id, links, received, events, logs, kill };
}

async function pair(changes: Partial<PeerLinksOptions> = {}): Promise<[Node, Node, number[]]> {
  const ports = await freePorts(2);
  const nodes = await Promise.all([startNode(1, ports, changes), startNode(2, ports, changes)]);
  await until(() => nodes.every((node) => isConnected(node)));
  return [nodes[0]!, nodes[1]!, ports];
}

function isConnected(node: Node): boolean {
  return node.links.stats().every((peer) => peer.lanes.every((lane) => lane.state === 'open'));
}

async function until(condition: () => boolean, timeoutMs = 5_000): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!condition()) {
    if (performance.now() > endMs)
      throw new Error(`not within ${timeoutMs} ms: ${String(condition)}`);
    await sleep(2);
  }
}

const sleep = (ms: number) => new Promise((done) => setTimeout(done, ms));

const read = (context: number): PeerMessage => ({
  type: 'raft',
  unit: 1,
  message: { type: 'read', from: 1, to: 2, term: 3, context },
});
const request = (ref: number, bytes = 4): PeerMessage => ({
  type: 'request',
  unit: 1,
  kind: 1,
  epoch: 7,
  ref,
  body: new Uint8Array(bytes).fill(ref),
});
const refsOf = (node: Node) =>
  node.received.map(({ message }) => (message.type === 'request' ? message.ref : -1));

const hello: PeerHello = {
  clusterId: CLUSTER,
  serverId: 1,
  zone: 'hz1',
  protocol: { min: 1, max: 2 },
  ruleVersion: RELEASE.ruleVersion,
  epoch: 5,
  lane: 'control',
  disk: diskOf(1),
  logEnd: 7,
  founders: [1, 2, 3],
};

describe('messages', () => {
  test('arrive intact and in order, on both streams and in both directions', async () => {
    const [one, two] = await pair();
    for (let i = 1; i <= 200; i += 1) one.links.send(2, request(i, i * 37));
    one.links.send(2, read(5));
    two.links.send(1, request(9));
    one.links.flush();
    two.links.flush();
    await until(() => two.received.length === 201 && one.received.length === 1);
    const bulk = two.received
      .map(({ message }) => message)
      .filter(({ type }) => type === 'request');
    expect(bulk).toEqual(Array.from({ length: 200 }, (_, i) => request(i + 1, (i + 1) * 37)));
    expect(two.received.map(({ message }) => message)).toContainEqual(read(5));
    expect(one.received[0]).toMatchObject({ from: 2, message: request(9) });
  });

  test('wait for flush', async () => {
    const [one, two] = await pair();
    one.links.send(2, request(1));
    await sleep(50);
    expect(two.received).toEqual([]);
    one.links.flush();
    await until(() => two.received.length === 1);
  });

  test('of a megabyte pass by the hundred without loss', async () => {
    const [one, two] = await pair({ bulkQueueBytesMax: 256 << 20 });
    for (let i = 1; i <= 100; i += 1) one.links.send(2, request(i, 1 << 20));
    one.links.flush();
    await until(() => two.received.length === 100, 10_000);
    expect(refsOf(two)).toEqual(Array.from({ length: 100 }, (_, i) => i + 1));
  });

  test('too large ever to arrive are thrown back at the sender', async () => {
    const [one] = await pair();
    expect(() => one.links.send(2, request(1, 5 << 20))).toThrow("can't be sent");
  });

  test('to a server that is not known here yet are lost', async () => {
    const [one] = await pair();
    expect(() => one.links.send(3, request(1))).not.toThrow();
  });

  test('reach a server that is added while all run', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, [ports[0]!]);
    const two = await startNode(2, ports);
    one.links.add({ id: 2, zone: 'z', address: `127.0.0.1:${ports[1]}`, certName: 'server-2' });
    one.links.send(2, request(1));
    one.links.flush();
    await until(() => two.received.length === 1);
  });

  test('sent just before the peer is there wait for it', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, ports);
    one.links.send(2, request(1));
    one.links.flush();
    const two = await startNode(2, ports);
    await until(() => two.received.length === 1);
  });

  test('sent long before the peer is there are dropped, by the next one and when it comes', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, ports);
    one.links.send(2, request(1));
    vi.advanceTimersByTime(HELD_UNCONNECTED_MS + 1);
    one.links.send(2, request(2));
    expect(one.links.stats()[0]!.lanes[1]).toMatchObject({ queued: 1, dropped: 1 });
    vi.advanceTimersByTime(HELD_UNCONNECTED_MS + 1);
    const two = await startNode(2, ports);
    await until(() => isConnected(one));
    one.links.send(2, request(3));
    one.links.flush();
    await until(() => two.received.length > 0);
    expect(refsOf(two)).toEqual([3]);
  });

  test('on the control stream overtake a bulk stream that is stuck', async () => {
    const [one, two] = await pair();
    const thin: LinkRule = { from: 1, to: 2, bandwidthBytesPerSecond: 1_000_000 };
    one.links.setLinks([thin]);
    one.links.send(2, request(1, 1 << 20)); // The link needs a second for this message.
    one.links.send(2, read(5));
    one.links.flush();
    await until(() => two.received.length > 0);
    expect(two.received[0]?.message).toEqual(read(5));
  });
});

describe('a peer whose hello has no cluster version', () => {
  test('is refused both ways, until it comes back as a newer one', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, ports, { ruleVersion: undefined as never });
    const two = await startNode(2, ports);
    one.links.send(2, request(1));
    one.links.send(2, read(5));
    one.links.flush();
    const why = `release too old: server 1 does not support cluster version ${CLUSTER_VERSION_MIN},`;
    await until(() => [one, two].every(({ links }) => links.stats()[0]!.refusal.startsWith(why)));
    await sleep(2 * BACKOFF_MS_MAX);
    two.links.send(1, request(9));
    two.links.flush();
    await sleep(50);
    expect([one.received, two.received]).toEqual([[], []]);
    one.kill();
    const upgraded = await startNode(1, ports, { epoch: 7 });
    await until(() => isConnected(upgraded) && isConnected(two));
    expect(two.links.stats()[0]!.refusal).toBe('');
  });

  test('is not heard through a third server either', async () => {
    const ports = await freePorts(3);
    await startNode(1, ports, { ruleVersion: undefined as never });
    const [two, three] = [await startNode(2, ports), await startNode(3, ports)];
    await until(() => two.links.stats()[0]!.refusal.startsWith('release too old'));
    const relayed = (epoch: number) =>
      ({ type: 'relay', from: 1, to: 2, message: { ...request(1), epoch } }) as PeerMessage;
    await until(() => three.links.stats()[1]!.lanes.every(({ state }) => state === 'open'));
    for (const epoch of [1_001, 7]) three.links.send(2, relayed(epoch));
    three.links.flush();
    await until(() => two.received.length > 0);
    expect(two.received.map(({ message }) => message)).toMatchObject([{ message: { epoch: 7 } }]);
  });
});

describe('a hello is refused', () => {
  async function greet(
    first: Uint8Array,
    second?: Uint8Array,
    changes: Partial<PeerLinksOptions> = {},
  ): Promise<ServiceError | 'welcome'> {
    const ports = await freePorts(2);
    await startNode(2, ports, changes);
    const client = new Client(`127.0.0.1:${ports[1]}`, credentials.createInsecure());
    closers.push(() => client.close());
    const { path, requestSerialize, responseDeserialize } = LANE_METHOD;
    const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    return new Promise((done) => {
      stream.on('error', done);
      stream.on('data', () => (second === undefined ? done('welcome') : stream.write(second)));
      stream.write(first);
    });
  }

  test.each([
    [{ clusterId: 'f'.repeat(32) }, 'other cluster'],
    [
      { protocol: { min: 3, max: 4 } },
      'other protocol version: this server speaks 1 to 2, the caller 3 to 4: stop the older one',
    ],
    [{ serverId: 2 }, 'own id'],
    [
      { founders: [1, 2, 300] },
      'the founders of server 2 (1, 2, 3) and of server 1 (1, 2, 300) differ',
    ],
    // A refusal for the disk would hide the real reason, so the other checks come first.
    [{ serverId: 9, founders: [2, 9] }, 'of server 9 (2, 9) differ'],
    [{ founders: [1, 3], disk: 'f'.repeat(32) }, 'of server 1 (1, 3) differ'],
    [{ serverId: 9 }, 'unknown server: 9'],
    [{ zone: 'sh1' }, 'unknown server: 1 is in zone hz1, the caller says sh1'],
    [{ disk: 'f'.repeat(32) }, `other disk: ${'f'.repeat(32)}`],
  ])('for %o: %s', async (changes, reason) => {
    const answer = await greet(encodeHello({ ...hello, ...changes }));
    expect(answer).toMatchObject({ code: status.FAILED_PRECONDITION });
    expect((answer as ServiceError).details).toContain(reason);
  });

  test('and a server with another disk than before is told to exit', async () => {
    const ports = await freePorts(2);
    const told: string[] = [];
    await startNode(2, ports);
    const onDisowned = (by: number, reason: string) => told.push(`${by}: ${reason}`);
    await startNode(1, ports, { disk: 'f'.repeat(32), onDisowned });
    await until(() => told.length > 0);
    expect(told[0]).toBe(`2: other disk: ${'f'.repeat(32)}`);
  });

  test('for a cluster version before that of the previous release', async () => {
    const old = await greet(encodeHello({ ...hello, ruleVersion: CLUSTER_VERSION_MIN - 1 }));
    expect(old).toMatchObject({ details: expect.stringMatching(/^release too old: server 1 /) });
  });

  test('never if it is valid', async () => {
    expect(await greet(encodeHello(hello))).toBe('welcome');
  });

  test('never for its founders if one of the two was added later', async () => {
    expect(await greet(encodeHello({ ...hello, founders: [] }))).toBe('welcome');
    expect(await greet(encodeHello(hello), undefined, { founders: [] })).toBe('welcome');
  });

  test('if the first frame is no hello, and a frame of garbage ends the stream', async () => {
    const code = status.INVALID_ARGUMENT;
    expect(await greet(encodeFrame([read(1)]))).toMatchObject({ code });
    expect(await greet(Uint8Array.of(255, 255))).toMatchObject({ code });
    expect(await greet(encodeHello(hello), Uint8Array.of(0x12, 0))).toMatchObject({ code });
  });

  test('and the caller logs that once, and keeps trying', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, ports);
    const two = await startNode(2, ports, { clusterId: 'f'.repeat(32) });
    await until(() => one.logs.some((line) => line.includes('peer refused')));
    await sleep(700);
    // Each of the 2 streams logs one line.
    expect(one.logs.filter((line) => line.includes('peer refused')).length).toBe(2);
    expect(one.links.stats()[0]!.state).not.toBe('up');
    expect(one.links.stats()[0]!.refusal).toContain('other cluster');
    two.kill();
    await startNode(2, ports);
    await until(() => one.events.includes('up 2') && isConnected(one));
    expect(one.links.stats()[0]!.refusal).toBe('');
  });

  test('a connection to an address where another server answers is closed', async () => {
    const ports = await freePorts(3);
    await startNode(2, ports);
    // Server 1 expects server 3 at the address of server 2.
    const one = await startNode(1, [ports[0]!, ports[2]!, ports[1]!]);
    await until(() => one.logs.some((line) => line.includes('answers as server 2')));
    expect(one.events).not.toContain('up 3');
  });
});

test('a message that contradicts itself ends its connection with the reason, not the process', async () => {
  const [one, two] = await pair();
  const entries = [{ term: 3, index: 9, kind: 1, payload: new Uint8Array(0) }];
  one.links.send(2, {
    type: 'raft',
    unit: 1,
    message: {
      type: 'append',
      from: 1,
      to: 2,
      term: 3,
      prevIndex: 5,
      prevTerm: 3,
      commit: 0,
      entries,
    },
  });
  one.links.send(2, request(1));
  one.links.flush();
  await until(() => one.logs.some((line) => line.includes('peer refused')));
  expect(two.logs.some((line) => line.includes('entry (3, 9) after (3, 5)'))).toBe(true);
  expect(two.received).toEqual([]);
  await until(() => isConnected(one));
  one.links.send(2, request(2));
  one.links.flush();
  await until(() => two.received.length === 1);
  expect(refsOf(two)).toEqual([2]);
});

test('a new stream of a server and traffic class ends the older one, whose frames no longer count', async () => {
  const ports = await freePorts(2);
  const two = await startNode(2, ports);
  const client = new Client(`127.0.0.1:${ports[1]}`, credentials.createInsecure());
  closers.push(() => client.close());
  const { path, requestSerialize, responseDeserialize } = LANE_METHOD;
  const greet = (epoch: number) => {
    const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    stream.on('error', () => {});
    const hello = { clusterId: CLUSTER, serverId: 1, zone: 'hz1', protocol: { min: 1, max: 2 } };
    const more = {
      ruleVersion: RELEASE.ruleVersion,
      disk: diskOf(1),
      logEnd: 7,
      founders: [1, 2, 3],
    };
    stream.write(encodeHello({ ...hello, ...more, epoch, lane: 'bulk' }));
    return stream;
  };
  const older = greet(1);
  await once(older, 'data');
  const newer = greet(2);
  const [[error]] = await Promise.all([once(older, 'error'), once(newer, 'data')]);
  expect(error).toMatchObject({ code: status.ABORTED });
  newer.write(encodeFrame([request(2)]));
  await until(() => two.received.length === 1);
  expect(refsOf(two)).toEqual([2]);
});

describe('a server at the address of a removed one', () => {
  /** Server 1 knows both server 2 and its successor, server 3, at one address. */
  async function replaced(): Promise<[Node, Node, string]> {
    const [first, second] = await freePorts(2);
    const ports = [first!, second!, second!];
    const peers = [{ id: 1, zone: 'hz1', address: `127.0.0.1:${first}`, certName: 'server-1' }];
    const three = await startNode(3, ports, { peers });
    return [await startNode(1, ports), three, `127.0.0.1:${second}`];
  }

  test('keeps the stream of a peer that also dials the removed one', async () => {
    const [one, three] = await replaced();
    await until(() => one.events.includes('up 3'));
    await sleep(4 * BACKOFF_MS_MAX);
    expect(one.links.stats()[0]!.refusal).toContain('answers as server 3');
    expect(one.events.filter((event) => event === 'up 3')).toHaveLength(1);
    one.links.send(3, request(1));
    one.links.flush();
    await until(() => three.received.length === 1);
  });

  test('is dialled only once after the removed one is retired', async () => {
    const [one, , address] = await replaced();
    const statesOfFormer = () => one.links.stats()[0]!.lanes.map(({ state }) => state);
    one.links.retire(2, ['127.0.0.1:1']);
    expect(statesOfFormer()).not.toContain('closed');
    one.links.retire(2, [address]);
    await sleep(2 * BACKOFF_MS_MAX);
    expect(statesOfFormer()).toEqual(['closed', 'closed']);
  });
});

describe('a peer', () => {
  test('whose process ends is down, once, and up again when it is back', async () => {
    const [one, two, ports] = await pair();
    expect(one.events.filter((event) => event.startsWith('up'))).toEqual(['up 2']);
    one.events.length = 0;
    two.kill();
    await until(() => one.events.includes('down 2'));
    await sleep(300);
    expect(one.events).toEqual(['down 2']);
    const again = await startNode(2, ports);
    await until(() => one.events.includes('up 2'));
    expect(one.events).toEqual(['down 2', 'up 2']);
    one.links.send(2, request(4));
    one.links.flush();
    await until(() => again.received.length === 1);
  });

  test('that neither accepts nor refuses connections is not down', async () => {
    const ports = await freePorts(2);
    const sockets: Socket[] = [];
    const mute: TcpServer = createServer((socket) => void sockets.push(socket));
    await new Promise<void>((done) => mute.listen(ports[1], '127.0.0.1', done));
    closers.push(() => {
      mute.close();
      for (const socket of sockets) socket.destroy();
    });
    const one = await startNode(1, ports);
    await until(() => sockets.length >= 2);
    await sleep(300);
    expect(one.events).toEqual([]);
  });

  test('that stops reading costs what gRPC may hold and its bounded queue, no more', async () => {
    const ports = await freePorts(2);
    const server = new Server();
    server.addService(
      { lane: LANE_METHOD },
      {
        lane: (stream: ServerDuplexStream<Uint8Array, Uint8Array>) => {
          stream.once('data', () => {
            stream.pause();
            stream.write(encodeWelcome({ serverId: 2, epoch: 1, protocolVersion: 2 }));
          });
        },
      },
    );
    closers.push(() => server.forceShutdown());
    await bind(server, `127.0.0.1:${ports[1]}`);
    const one = await startNode(1, ports, { bulkQueueBytesMax: 8 << 20 });
    await until(() => isConnected(one));
    // A paused stream holds 16 frames, which on a slow machine have up to 4 MiB each.
    for (let i = 1; i <= 120; i += 1) {
      one.links.send(2, request(i, 1 << 20));
      one.links.flush();
      await sleep(5);
    }
    const bulk = one.links.stats()[0]!.lanes[1]!;
    expect(bulk.dropped).toBeGreaterThan(10);
    expect(bulk.queuedBytes).toBeLessThanOrEqual(8 << 20);
  });

  test('behind a black hole costs its bounded queue, and the oldest messages', async () => {
    const ports = await freePorts(2);
    const two = await startNode(2, ports);
    const one = await startNode(1, ports, { bulkQueueBytesMax: 8 << 20 });
    await until(() => isConnected(one));
    one.links.setLinks([{ from: 1, to: 2, blackHole: true }]);
    for (let i = 1; i <= 100; i += 1) {
      one.links.send(2, request(i, 1 << 20));
      one.links.flush();
    }
    const bulk = () => one.links.stats()[0]!.lanes[1]!;
    expect(bulk().queuedBytes).toBeLessThanOrEqual(8 << 20);
    expect(bulk().queued + bulk().dropped).toBe(100);
    one.links.setLinks([]);
    await until(() => bulk().queued === 0 && refsOf(two).at(-1) === 100);
    expect(refsOf(two)).toEqual([94, 95, 96, 97, 98, 99, 100]);
  });
});

describe('the emulated network', () => {
  test('delays each direction as configured, never less', async () => {
    const [one, two] = await pair();
    one.links.setLinks(
      cityLinks([
        { name: 'hz1', city: 'a' },
        { name: 'hz2', city: 'b' },
      ]),
    );
    const bulk = () => one.links.stats()[0]!.lanes[1]!;
    useTurnClock(0);
    one.links.send(2, request(1));
    one.links.flush();
    vi.advanceTimersByTime(7);
    one.links.flush();
    expect(bulk()).toMatchObject({ queued: 1, frames: 0 });
    vi.advanceTimersByTime(1);
    expect(bulk()).toMatchObject({ queued: 0, frames: 1 });
    useTurnClock();
    await until(() => two.received.length === 1);
  });

  test('cut one way loses messages that way only', async () => {
    const [one, two] = await pair();
    const cut: LinkRule[] = [{ from: 1, to: 2, cut: true }];
    for (const node of [one, two]) node.links.setLinks(cut);
    one.links.send(2, request(1));
    two.links.send(1, request(2));
    one.links.flush();
    two.links.flush();
    await until(() => one.received.length === 1);
    await sleep(50);
    expect(two.received).toEqual([]);
    for (const node of [one, two]) node.links.setLinks([]);
    one.links.send(2, request(3));
    one.links.flush();
    await until(() => two.received.length === 1);
    expect(refsOf(two)).toEqual([3]);
    expect(one.events.concat(two.events).filter((event) => event.startsWith('down'))).toEqual([]);
  });

  test('is reconnected by both ends after a cut in one direction, because lost messages must be resent', async () => {
    const [one, two] = await pair();
    for (const node of [one, two]) node.links.setLinks([{ from: 1, to: 2, cut: true }]);
    await sleep(50);
    one.events.length = 0;
    two.events.length = 0;
    for (const node of [one, two]) node.links.setLinks([]);
    await until(() => one.events.includes('up 2') && two.events.includes('up 1'));
    expect(one.events.concat(two.events)).toHaveLength(2);
  });

  test.each([
    { from: 1, to: 2, cut: true },
    { from: 2, to: 1, cut: true },
    { from: 2, to: 1, blackHole: true },
  ])('under %o hides a death until it is healed', async (rule) => {
    const [one, two] = await pair();
    one.events.length = 0;
    one.links.setLinks([rule]);
    two.kill();
    await sleep(300);
    expect(one.events).toEqual([]);
    one.links.setLinks([]);
    await until(() => one.events.includes('down 2'));
  });

  test('under a cut lets no new connection open', async () => {
    const ports = await freePorts(2);
    const one = await startNode(1, ports, { links: [{ from: 2, to: 1, cut: true }] });
    await startNode(2, ports);
    await sleep(300);
    expect(one.events).toEqual([]);
    one.links.setLinks([]);
    await until(() => one.events.includes('up 2'));
  });
});

test('after close nothing is delivered, sent or tried again', async () => {
  const [one, two] = await pair();
  two.links.send(1, request(1));
  two.links.close();
  two.links.flush();
  await sleep(100);
  expect(one.received).toEqual([]);
  expect(two.links.stats()[0]!.lanes.map((lane) => lane.state)).toEqual(['closed', 'closed']);
});

describe('with TLS', () => {
  let pki: TestPki;
  const apps = issueCa('apps');
  beforeEach(() => {
    pki = new TestPki();
    closers.push(() => pki.remove());
  });
  const refusalAt = (node: Node) => node.links.stats()[0]!.refusal;
  const named = (
    commonName: string,
    hosts: string[],
    uses: KeyUse[],
    ca: CertPair | null = pki.ca,
  ) => issueCert({ commonNames: [commonName], hosts, uses }, ca, validFor(1));
  const BOTH = [KeyUse.server, KeyUse.client];
  const TWO = 'two.bank.example';

  test.each<[string, () => CertPair, RegExp]>([
    ['of an application', () => issueClient(pki.ca, TWO), /does not have the name/],
    [
      'of an application with its name',
      () => named('a', [TWO], [KeyUse.client]),
      /not for servers/,
    ],
    ['of the CA for clients', () => issueServer(apps, [TWO]), /not signed by a CA in tls.caFile/],
    ['of another server', () => issueServer(pki.ca, ['server-3']), /does not have the name/],
    ['with a wildcard', () => issueServer(pki.ca, ['*.bank.example']), /does not have the name/],
    ['with a common name alone', () => named(TWO, [], BOTH), /does not have the name/],
    ['that signs itself', () => named(TWO, [TWO], BOTH, null), /not signed by/],
    ['that has expired', () => issueServer(pki.ca, [TWO], PAST), /expired at/],
    ['that is not valid yet', () => issueServer(pki.ca, [TWO], FUTURE), /not valid before/],
    [
      'that is expired and forged',
      () => issueServer({ ...pki.ca, key: apps.key }, [TWO], PAST),
      /not signed by/,
    ],
  ])('a certificate %s is not server 2, at either end', async (_, make, why) => {
    const ports = await freePorts(2);
    const own = pemOf(make());
    const heard: unknown[] = [];
    const impostor = createTlsServer({ ...own, ALPNProtocols: ['h2'] }, (socket) => {
      socket.on('data', (chunk) => heard.push(chunk)).on('error', () => {});
    });
    await once(impostor.listen(ports[1], '127.0.0.1'), 'listening');
    const one = await startNode(1, ports, {
      tls: await pki.open(1, { clientCaFile: pki.writeCas('apps', apps), plaintext: 'all' }),
      peers: [{ id: 2, zone: 'hz2', address: `127.0.0.1:${ports[1]}`, certName: TWO }],
    });
    const [ca, key, cert] = [pemOf(pki.ca).cert, own.key, own.cert].map((pem) => Buffer.from(pem));
    const client = new Client(`127.0.0.1:${ports[0]}`, credentials.createSsl(ca, key, cert), {
      'grpc.ssl_target_name_override': 'server-1',
    });
    closers.push(
      () => client.close(),
      () => impostor.close(),
    );
    const { path, requestSerialize, responseDeserialize } = LANE_METHOD;
    const stream = client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize);
    // A refusal for the wrong cluster would reveal the right one.
    const place = { clusterId: 'other', serverId: 2, zone: 'hz2', protocol: { min: 1, max: 2 } };
    const more = { epoch: 1, disk: diskOf(2), logEnd: 0, founders: [] };
    stream.write(encodeHello({ ...place, ...more, lane: 'control' }));
    const [{ details }] = await once(stream, 'error');
    expect(details).toMatch(/^not proved to be server 2/);
    expect(details).toMatch(why);
    await until(() => refusalAt(one) !== '');
    expect(refusalAt(one)).toMatch(why);
    expect(heard).toEqual([]);
  });

  async function startBoth(first: PeerLinksOptions['tls'], second: PeerLinksOptions['tls']) {
    const ports = await freePorts(2);
    return Promise.all([startNode(1, ports, { tls: first }), startNode(2, ports, { tls: second })]);
  }

  test.each([
    ['all', null],
    ['all', 'off'],
    ['loopback', 'off'],
  ] as const)('servers with plaintext %s and %s hear each other', async (first, second) => {
    const [one, two] = await startBoth(
      await pki.open(1, { plaintext: first }),
      second === null ? null : await pki.open(2, { plaintext: second }),
    );
    await until(() => isConnected(one) && isConnected(two));
    for (let i = 1; i <= 20; i += 1) one.links.send(2, request(i, 1 << 20));
    one.links.flush();
    await until(() => two.received.length === 20);
  });

  /**
   * Calls server 2 as server 1 over the bare transport, and returns all replies until the stream
   * ends.
   */
  async function sayBare(port: number, ...messages: Uint8Array[]): Promise<Buffer[]> {
    const socket = connectTls({
      ...pemOf(issueServer(pki.ca, ['server-1'])),
      ca: pemOf(pki.ca).cert,
      host: '127.0.0.1',
      port,
      servername: 'server-2',
      ALPNProtocols: ['evenkeel-lane/1'],
    });
    closers.push(() => socket.destroy());
    socket.end(Buffer.concat(messages.map(prefixed)));
    const replies: Buffer[] = [];
    const reader = new MessageReader();
    for await (const chunk of socket)
      reader.push(chunk, (reply) => replies.push(Buffer.from(reply)));
    return replies.filter((reply) => reply.length > 0);
  }

  test('the bare transport accepts frames between keepalives, and ends with a status on garbage', async () => {
    const ports = await freePorts(2);
    const two = await startNode(2, ports, { tls: await pki.open(2) });
    const [beat, garbage] = [new Uint8Array(0), Uint8Array.of(0x12, 0)];
    const [first, second, third] = [1, 2, 3].map((ref) => encodeFrame([request(ref)]));
    const said = [encodeHello(hello), beat, first!, beat, second!, garbage, third!];
    const [welcome, end] = await sayBare(ports[1]!, ...said);
    expect(decodeWelcome(welcome!)).toMatchObject({ serverId: 2 });
    expect(decodeStreamEnd(end!)).toMatchObject({ code: status.INVALID_ARGUMENT });
    expect(refsOf(two)).toEqual([1, 2]);
  });

  test('the bare transport accepts no frame from a caller who is not the server named in the hello', async () => {
    const ports = await freePorts(3);
    const two = await startNode(2, ports, { tls: await pki.open(2) });
    const third = encodeHello({ ...hello, serverId: 3, zone: 'sh1', disk: diskOf(3) });
    const replies = await sayBare(ports[1]!, third, encodeFrame([request(1)]));
    expect(replies.map((reply) => decodeStreamEnd(reply)?.details)).toEqual([
      expect.stringMatching(/^not proved to be server 3/),
    ]);
    expect(two.received).toEqual([]);
  });

  test('a server with another disk than before is told so', async () => {
    const ports = await freePorts(2);
    const told: string[] = [];
    const diskRefusal = () => ({ text: 'it is new', isOtherDisk: true as const });
    await startNode(2, ports, { tls: await pki.open(2), diskRefusal });
    await startNode(1, ports, { tls: await pki.open(1), onDisowned: (_, why) => told.push(why) });
    await until(() => told.length > 0);
    expect(told[0]).toBe('it is new');
  });

  test('a server prefers the bare transport to HTTP/2', async () => {
    const ports = await freePorts(2);
    const peer = createTlsServer({
      ...pemOf(issueServer(pki.ca, ['server-2'])),
      ALPNCallback: ({ protocols }) => protocols[0],
    });
    closers.push(() => peer.close());
    await once(peer.listen(ports[1], '127.0.0.1'), 'listening');
    const connected = once(peer, 'secureConnection');
    await startNode(1, ports, { tls: await pki.open(1) });
    const [socket] = await connected;
    expect(socket.on('error', () => {}).alpnProtocol).toBe('evenkeel-lane/1');
  });

  test('a server that knows only gRPC is called that way', async () => {
    const ports = await freePorts(2);
    const { key, cert } = pemOf(issueServer(pki.ca, ['server-2']));
    const pair = { private_key: Buffer.from(key), cert_chain: Buffer.from(cert) };
    const peer = new Server();
    closers.push(() => peer.forceShutdown());
    const welcome = encodeWelcome({ serverId: 2, epoch: 1, protocolVersion: 2 });
    const lane = (call: ServerDuplexStream<Uint8Array, Uint8Array>) =>
      call.on('error', () => {}).once('data', () => call.write(welcome));
    peer.addService({ lane: LANE_METHOD }, { lane });
    const secure = ServerCredentials.createSsl(null, [pair]);
    await new Promise((done) => peer.bindAsync(`127.0.0.1:${ports[1]}`, secure, done));
    const one = await startNode(1, ports, { tls: await pki.open(1) });
    await until(() => isConnected(one));
  });

  test('a server without it is refused even on loopback, and both say why', async () => {
    const [one, two] = await startBoth(await pki.open(1, { plaintext: 'loopback' }), null);
    await until(() => refusalAt(one) !== '' && refusalAt(two) !== '');
    expect(refusalAt(one)).toContain('does not use TLS');
    expect(refusalAt(two)).toContain('does not accept plaintext from servers');
  });

  test('unidentified connections and garbage on the port keep no server out', async () => {
    const ports = await freePorts(2);
    await startNode(2, ports, { tls: await pki.open(2) });
    const say = (text: string) => {
      const socket = connect(ports[1]!, '127.0.0.1').on('error', () => {});
      closers.push(() => socket.destroy());
      socket.resume().write(text);
      return socket;
    };
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
    const garbage = ['GET /\r\n\r\n', '\x16'.repeat(6e3), preface + 'x'.repeat(99)].map(say);
    await until(() => garbage.every(({ destroyed }) => destroyed));
    const strangers = Array.from({ length: UNIDENTIFIED_MAX + 20 }, () => say(preface));
    await until(() => strangers.filter(({ destroyed }) => destroyed).length >= 20);
    const one = await startNode(1, ports, { tls: await pki.open(1) });
    await until(() => isConnected(one));
  });

  test('servers may have certificates from intermediate CAs', async () => {
    const upper = issueCert({ commonNames: ['upper'], hosts: [], uses: 'ca' }, pki.ca, validFor(1));
    const lower = issueCert({ commonNames: ['lower'], hosts: [], uses: 'ca' }, upper, validFor(1));
    const files = pki.writePair('deep', issueServer(lower, ['server-2']));
    const nodes = await startBoth(await pki.open(1), await pki.open(2, files));
    await until(() => nodes.every(isConnected));
  });

  test('streams outlive their certificates, but not the trust in their CA', async () => {
    const tls = await pki.open(1);
    const [one, two] = await startBoth(tls, await pki.open(2));
    await until(() => isConnected(one) && isConnected(two));
    one.events.length = 0;
    vi.setSystemTime(Date.now() + 400 * DAY_MS);
    const newer = issueCa('newer', validFor(800, vi.getRealSystemTime()));
    pki.writeCas('ca', pki.ca, newer);
    await tls.reload();
    one.links.send(2, request(1));
    one.links.flush();
    await until(() => two.received.length === 1);
    expect(one.events).toEqual([]);

    vi.setSystemTime(vi.getRealSystemTime());
    pki.writeCas('ca', newer);
    pki.writeServer(1, newer);
    await tls.reload();
    await until(() => [one, two].every((node) => refusalAt(node).includes('not signed by')));
  });
});
