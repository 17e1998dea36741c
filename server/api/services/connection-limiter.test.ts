import { constants } from 'node:http2';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../../proto/testing/clock.ts';
import type { TransportLimits } from './connection-limiter.ts';
import { CALLS_PER_CONNECTION_MAX } from './limits.ts';
import { SERVER_OPTIONS } from './register.ts';
import { Harness } from './testing/harness.ts';
import { framed, type RawCall, RawClient } from './testing/raw-client.ts';

const NEVER_MS = 2 ** 30;

/** This server looks after its calls only when a test says so. */
async function serve(limits: Partial<TransportLimits>): Promise<Harness> {
  const server = await new Harness(SERVER_OPTIONS, { sweepMs: NEVER_MS, ...limits }).start();
  onTestFinished(() => server.stop());
  return server;
}

/** Sends a part of a request, and comes back once the server has that part. */
async function send(server: Harness, call: RawCall, bytes: Buffer): Promise<void> {
  const before = server.limiter.partialBytes;
  call.stream.write(bytes);
  await until(() => server.limiter.partialBytes >= before + bytes.length || call.isClosed);
}

/** Gives the first `length` bytes of a message that is a byte longer. */
function most(length: number): Buffer {
  return framed(Buffer.alloc(length - 4)).subarray(0, length);
}

const transfers = (server: Harness) => framed(server.transfers(1, 2, 3));

it('ends requests of the connection that holds most, when the total exceeds the limit', async () => {
  const server = await serve({ partialBytes: 1_000_000 });
  const [greedy, modest] = [new RawClient(server.address), new RawClient(server.address)];
  const own = modest.call('CreateTransfers');
  await send(server, own, most(300_000));
  const calls = Array.from({ length: 4 }, () => greedy.call('CreateTransfers'));
  for (const call of calls.slice(1)) await send(server, call, most(200_000));
  calls[0]!.stream.write(most(200_000));

  await Promise.race(calls.map(({ end }) => end));
  const ended = calls.filter(({ isClosed }) => isClosed);
  expect(ended.map(({ code }) => code)).toEqual([status.RESOURCE_EXHAUSTED]);
  expect(ended[0]!.details).toContain('Send fewer at once');
  expect(ended[0]!.nothingDone).toBe('overloaded');
  expect(own.isClosed).toBe(false);
  expect(server.limiter.partialBytes).toBeLessThanOrEqual(1_000_000);
  // The connection still takes calls.
  const next = greedy.call('CreateTransfers');
  next.stream.end(transfers(server));
  expect(await next.end).toBe(status.OK);
});

it('ends the oldest of requests that are equally long', async () => {
  const server = await serve({ partialBytes: 1_000_000 });
  const calls = Array.from({ length: 3 }, () =>
    new RawClient(server.address).call('CreateTransfers'),
  );
  await send(server, calls[1]!, most(400_000));
  server.limiter.sweep();
  await send(server, calls[0]!, most(400_000));
  calls[2]!.stream.write(most(400_000));
  expect(await calls[1]!.end).toBe(status.RESOURCE_EXHAUSTED);
  expect([calls[0]!.isClosed, calls[2]!.isClosed]).toEqual([false, false]);
});

it('counts the overhead of chunks, not only their bytes', async () => {
  const server = await serve({ partialBytes: 10_000 });
  const call = new RawClient(server.address).call('CreateTransfers');
  for (const byte of most(1_000)) {
    if (!call.isClosed) await send(server, call, Buffer.of(byte));
  }
  expect(call.code).toBe(status.RESOURCE_EXHAUSTED);
});

it('counts a stream only in the middle of a message, and goes on with it afterwards', async () => {
  const server = await serve({ partialBytes: 100_000 });
  const call = new RawClient(server.address).call('SubmitTransfers');
  const message = transfers(server);
  for (let cut = 1; cut < message.length; cut += 1) {
    await send(server, call, message.subarray(0, cut));
    expect(server.limiter.partialBytes).toBeGreaterThan(cut);
    call.stream.write(Buffer.concat([message.subarray(cut), message]));
    await until(() => server.limiter.partialBytes === 0);
  }
  call.stream.end();
  expect(await call.end).toBe(status.OK);
});

it('ends a stream in the middle of a message that has answered others', async () => {
  const server = await serve({ partialBytes: 100_000 });
  const call = new RawClient(server.address).call('SubmitTransfers');
  const isAnswered = new Promise((resolve) => call.stream.once('data', resolve));
  call.stream.write(transfers(server));
  await isAnswered;
  call.stream.write(most(200_000));
  expect(await call.end).toBe(status.RESOURCE_EXHAUSTED);
  expect(call.details).toContain('Send fewer at once');
  expect(call.nothingDone).toBe('');
  expect(server.limiter.partialBytes).toBe(0);
});

it('resets at once a client that does not read its responses either', async () => {
  const server = await serve({ partialBytes: 100_000 });
  const call = new RawClient(server.address).call('SubmitTransfers');
  call.stream.pause();
  // All answers together are more than HTTP/2 lets a server send unread.
  call.stream.write(Buffer.concat(Array.from({ length: 3_000 }, () => transfers(server))));
  await until(() => server.gateway.started >= 3_000);
  call.stream.write(most(200_000));
  await until(() => call.stream.rstCode === constants.NGHTTP2_ENHANCE_YOUR_CALM);
  expect(server.limiter.partialBytes).toBe(0);
});

it('ends stalled requests, but none that makes progress or owes nothing', async () => {
  const server = await serve({ stallSweeps: 3 });
  const client = new RawClient(server.address);
  const standing = client.call('CreateTransfers');
  const silent = client.call('LookupAccounts');
  const halfStream = client.call('SubmitTransfers');
  const idleStream = client.call('SubmitTransfers');
  const moving = client.call('CreateTransfers');
  const message = transfers(server);
  await send(server, standing, message.subarray(0, 9));
  await send(server, halfStream, message.subarray(0, 9));
  idleStream.stream.write(message);
  for (const byte of message) {
    await send(server, moving, Buffer.of(byte));
    server.limiter.sweep();
  }
  for (const call of [standing, silent, halfStream]) {
    expect(await call.end).toBe(status.RESOURCE_EXHAUSTED);
    expect(call.details).toContain('did not arrive in time');
  }
  moving.stream.end();
  idleStream.stream.end();
  expect([await moving.end, await idleStream.end]).toEqual([status.OK, status.OK]);
});

it('ends a request that trickles in for too long', async () => {
  const server = await serve({ trickleSweeps: 9 });
  const call = new RawClient(server.address).call('CreateTransfers');
  for (const byte of most(9)) {
    await send(server, call, Buffer.of(byte));
    server.limiter.sweep();
  }
  expect(server.limiter.partialBytes).toBe(0);
  expect(await call.end).toBe(status.RESOURCE_EXHAUSTED);
});

it('blames no client for a message that the server itself has paused', async () => {
  const server = await serve({ stallSweeps: 3 });
  const call = new RawClient(server.address).call('SubmitTransfers');
  const message = transfers(server);
  server.gateway.hasCapacity = false;
  const more = Array.from({ length: 100 }, () => message);
  call.stream.write(Buffer.concat([...more, message.subarray(0, 9)]));
  await until(() => server.limiter.partialBytes > 0);
  for (let i = 0; i < 10; i += 1) server.limiter.sweep();
  server.gateway.makeRoom();
  call.stream.end(message.subarray(9));
  expect(await call.end).toBe(status.OK);
});

it('evicts the longest idle connection for a new one', async () => {
  const server = await serve({ connections: 3 });
  const connect = async () => {
    const client = new RawClient(server.address);
    await new Promise((resolve) => client.session.once('remoteSettings', resolve));
    return client;
  };
  const [working, idle, last] = [await connect(), await connect(), await connect()];
  const stream = working.call('SubmitTransfers');
  stream.stream.write(transfers(server));
  await new Promise((resolve) => stream.stream.once('data', resolve));
  const asked = idle.call('CreateTransfers');
  asked.stream.end(transfers(server));
  await asked.end;

  const next = await connect();
  await until(() => last.isClosed);
  expect([working.isClosed, idle.isClosed, next.isClosed]).toEqual([false, false, false]);
  stream.stream.end();
  expect(await stream.end).toBe(status.OK);
});

it('keeps to its connection limit when many come at once', async () => {
  const server = await serve({ connections: 3 });
  const clients = Array.from({ length: 20 }, () => new RawClient(server.address));
  const open = () => clients.filter(({ isClosed }) => !isClosed);
  await until(() => open().length <= 3);
  const calls = open().map((client) => client.call('CreateTransfers'));
  for (const call of calls) call.stream.end(transfers(server));
  expect(await Promise.all(calls.map(({ end }) => end))).toEqual(Array(3).fill(status.OK));
});

it('evicts the newest connection of a caller that keeps all of them busy', async () => {
  const server = await serve({ connections: 3 });
  const busy: RawClient[] = [];
  while (busy.length < 3) {
    busy.push(new RawClient(server.address));
    const { stream } = busy.at(-1)!.call('SubmitTransfers');
    stream.write(transfers(server));
    await new Promise((resolve) => stream.once('data', resolve));
  }
  const next = new RawClient(server.address);
  await until(() => [next, ...busy].some(({ isClosed }) => isClosed));
  expect([next, ...busy].map(({ isClosed }) => isClosed)).toEqual([false, false, false, true]);
});

it('closes a new connection when all others have calls', async () => {
  const server = await serve({ connections: 1 });
  const stream = new RawClient(server.address).call('SubmitTransfers');
  stream.stream.write(transfers(server));
  await new Promise((resolve) => stream.stream.once('data', resolve));
  const refused = new RawClient(server.address);
  await until(() => refused.isClosed);
  stream.stream.end();
  expect(await stream.end).toBe(status.OK);
});

it('refuses calls to connections that have more than the server has left', async () => {
  const server = await serve({ calls: 10 });
  const client = new RawClient(server.address);
  const calls = Array.from({ length: 10 }, () => client.call('SubmitTransfers'));
  for (const refused of calls.slice(5)) {
    expect(await refused.end).toBe(status.RESOURCE_EXHAUSTED);
    expect(refused.details).toContain('End some');
  }
  expect(calls.slice(0, 5).some(({ isClosed }) => isClosed)).toBe(false);
  await server.call('Ledger/LookupAccounts', { ids: [[1]] });
  calls[0]!.stream.end();
  await calls[0]!.end;
  const next = client.call('CreateTransfers');
  next.stream.end(transfers(server));
  expect(await next.end).toBe(status.OK);
});

it('lets a client wait that has as many calls open as a connection may', async () => {
  const server = await serve({});
  const client = new RawClient(server.address);
  await new Promise((resolve) => client.session.once('remoteSettings', resolve));
  const calls = Array.from({ length: CALLS_PER_CONNECTION_MAX }, () =>
    client.call('SubmitTransfers'),
  );
  const next = client.call('CreateTransfers');
  next.stream.end(transfers(server));
  calls[0]!.stream.write(transfers(server));
  await new Promise((resolve) => calls[0]!.stream.once('data', resolve));
  expect(next.isClosed).toBe(false);
  calls[0]!.stream.end();
  expect(await next.end).toBe(status.OK);
  expect(calls.filter(({ isClosed }) => isClosed)).toHaveLength(1);
});

it('refuses long headers', async () => {
  const server = await serve({});
  const client = new RawClient(server.address);
  const ask = async (length: number) => {
    const call = client.call('CreateTransfers', { 'x-trace': 'x'.repeat(length) });
    call.stream.end(transfers(server));
    await call.end;
    return call;
  };
  expect((await ask(15_000)).code).toBe(status.OK);
  const refused = await ask(17_000);
  expect(refused.code).toBe(status.INVALID_ARGUMENT);
  expect(refused.details).toContain('send less metadata');
});
