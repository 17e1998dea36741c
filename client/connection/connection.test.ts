import type { Socket } from 'node:net';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { PauseHistory } from '../../proto/flow/pause-history.ts';
import { until, useTurnClock } from '../../proto/testing/clock.ts';
import { ClusterPin } from '../cluster-pin.ts';
import { GREETING, http2Server, rawServer } from '../testing/bad-servers.ts';
import { FakeServer } from '../testing/fake-server.ts';
import type { CallEnd } from './call-end.ts';
import { Connection } from './connection.ts';
import { FrameReader, frame } from './frames.ts';

const SILENCE_MS = 60;

const framed = (text: string) => frame(Buffer.from(text));

describe('frames', () => {
  const bytes = Buffer.concat([framed('one'), framed(''), framed('x'.repeat(300))]);
  const expected = ['one', '', 'x'.repeat(300)];

  it.each([1, 2, 4, 5, 6, 7, 100, bytes.length])('arrive whole in chunks of %i', (size) => {
    const reader = new FrameReader();
    const messages: string[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      reader.push(bytes.subarray(at, at + size), (message) => messages.push(message.toString()));
    }
    expect(messages).toEqual(expected);
  });

  it('that are compressed or oversized are refused', () => {
    const push = (...header: number[]) => new FrameReader().push(Buffer.from(header), () => {});
    expect(() => push(1, 0, 0, 0, 1)).toThrow('compressed');
    expect(() => push(0, 0xff, 0, 0, 0)).toThrow('message of');
  });
});

describe('a connection', () => {
  beforeEach(() => useTurnClock());

  async function open(address: string) {
    const ended = Promise.withResolvers<void>();
    let unusable = 0;
    const connection = new Connection({
      cluster: knownCluster(),
      onSuccessor: () => {},
      onForeign: () => {},
      address,
      connectTimeoutMs: 1_000,
      silenceTimeoutMs: SILENCE_MS,
      pauses: new PauseHistory<string>(),
      onUnusable: () => {
        unusable += 1;
        ended.resolve();
      },
    });
    onTestFinished(() => connection.destroy('end of test'));
    await connection.open();
    return { connection, ended: ended.promise, unusable: () => unusable };
  }

  /** Makes a call that nobody answers, and returns how it ended. */
  function ask({ connection }: { connection: Connection }, timeoutMs?: number): Promise<CallEnd> {
    return new Promise((resolve) => {
      const events = { onMessage: () => {}, onEnd: resolve };
      connection.call('/evenkeel.v1.Ledger/SubmitTransfers', events, timeoutMs);
    });
  }

  async function liveServer(): Promise<FakeServer> {
    const server = await new FakeServer().start();
    onTestFinished(() => server.kill());
    return server;
  }

  const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

  it('ends when pings stay unanswered while somebody waits, and is kept when they are answered', async () => {
    const live = await open((await liveServer()).address);
    void ask(live);
    const greets = (socket: Socket) => void socket.write(GREETING);
    const silent = await open(await rawServer(onTestFinished, greets));
    expect(await ask(silent)).toEqual({ code: 14, details: `silent for ${SILENCE_MS} ms` });
    expect([silent.unusable(), silent.connection.opened]).toEqual([1, false]);
    expect([live.unusable(), live.connection.opened]).toEqual([0, true]);
  });

  it('is kept when it was the client that paused', async () => {
    const live = await open((await liveServer()).address);
    void ask(live);
    await wait(SILENCE_MS);
    // After a pause of the process the time has jumped, and an overdue timer fires once.
    const now = performance.now.bind(performance);
    const jumped = vi.spyOn(performance, 'now').mockImplementation(() => now() + 5 * SILENCE_MS);
    onTestFinished(() => jumped.mockRestore());
    vi.advanceTimersByTime(SILENCE_MS / 2);
    await wait(SILENCE_MS / 4);
    expect([live.unusable(), live.connection.opened]).toEqual([0, true]);
  });

  it('says why when nobody listens, or nobody speaks HTTP/2', async () => {
    const server = await liveServer();
    server.kill();
    await expect(open(server.address)).rejects.toThrow('ECONNREFUSED');
    const closing = await rawServer(onTestFinished, (socket) => socket.end());
    await expect(open(closing)).rejects.toThrow(
      'the connection closed before any HTTP/2 data arrived',
    );
    const mute = await rawServer(onTestFinished);
    await expect(open(mute)).rejects.toThrow('silent for');
  });

  it('ends a call once with what the server says', async () => {
    const live = await open((await liveServer()).address);
    const ends: CallEnd[] = [];
    const events = { onMessage: () => {}, onEnd: (end: CallEnd) => ends.push(end) };
    live.connection.call('/evenkeel.v1.Ledger/Nothing', events).finish();
    const deadline = live.connection.call('/evenkeel.v1.Ledger/SubmitTransfers', events, 30);
    await until(() => ends.length >= 2);
    expect(ends.map((end) => end.code)).toEqual([12, 4]);
    deadline.cancel();
    await wait(20);
    expect(ends).toHaveLength(2);
  });

  it('ends its calls at once when the server is killed, and takes no further one', async () => {
    const server = await liveServer();
    const live = await open(server.address);
    const end = ask(live);
    await until(() => server.streams === 1);
    server.kill();
    expect((await end).code).toBe(14);
    await live.ended;
    expect(live.unusable()).toBe(1);
    expect(await ask(live)).toMatchObject({ code: 14, unprocessed: true });
  });

  // The kernel resets the connection of a killed server only if that had left something unread.
  it.each(['end', 'resetAndDestroy'] as const)(
    'takes the server for unavailable if its socket meets %s in the middle of a call',
    async (how) => {
      const accepted = Promise.withResolvers<Socket>();
      const address = await rawServer(onTestFinished, (socket) => {
        socket.resume().write(GREETING);
        accepted.resolve(socket);
      });
      const end = ask(await open(address));
      (await accepted.promise)[how]();
      expect(await end).toEqual({ code: 14, details: expect.not.stringContaining('silent') });
    },
  );

  // The rows are those of the table "Errors" in gRPC's PROTOCOL-HTTP2.md.
  it.each([
    ['NO_ERROR', 0, 13],
    ['PROTOCOL_ERROR', 1, 13],
    ['INTERNAL_ERROR', 2, 13],
    ['FLOW_CONTROL_ERROR', 3, 13],
    ['SETTINGS_TIMEOUT', 4, 13],
    ['FRAME_SIZE_ERROR', 6, 13],
    ['REFUSED_STREAM', 7, 14],
    ['CANCEL', 8, 1],
    ['COMPRESSION_ERROR', 9, 13],
    ['CONNECT_ERROR', 10, 13],
    ['ENHANCE_YOUR_CALM', 11, 8],
    ['INADEQUATE_SECURITY', 12, 7],
  ])('takes a reset with %s for what gRPC says', async (name, http2Code, grpcCode) => {
    const resetting = await http2Server(onTestFinished, (stream) => stream.close(http2Code));
    const end = await ask(await open(resetting));
    expect(end.code).toBe(grpcCode);
    expect(end.unprocessed === true).toBe(name === 'REFUSED_STREAM');
  });
});

/** A client that knows its cluster sends no health check before its first call. */
function knownCluster(): ClusterPin {
  const cluster = new ClusterPin(undefined);
  cluster.learn('any', { 'evenkeel-cluster': 'known' });
  return cluster;
}
