import { connect, createServer, type Socket } from 'node:net';
import { Client, credentials, status } from '@grpc/grpc-js';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { until, useTurnClock } from '../../../proto/testing/clock.ts';
import { READS_UNDER_WAY } from '../../core/limits.ts';
import { WATCH_STREAMS_MAX } from './limits.ts';
import { SERVER_OPTIONS } from './register.ts';
import { account, Harness, transfer } from './testing/harness.ts';
import { framed, RawClient } from './testing/raw-client.ts';

beforeEach(() => useTurnClock(5));

/** The server pings ten times as often as in production. */
function impatient(): typeof SERVER_OPTIONS {
  const tenth = (name: 'time' | 'timeout') =>
    Number(SERVER_OPTIONS[`grpc.keepalive_${name}_ms`]) / 10;
  return {
    ...SERVER_OPTIONS,
    'grpc.keepalive_time_ms': tenth('time'),
    'grpc.keepalive_timeout_ms': tenth('timeout'),
  };
}

/**
 * A TCP proxy between client and server that can silently sever the connection: both ends stay open,
 * and nothing passes.
 */
async function severableProxy(address: string): Promise<{ address: string; cut: () => void }> {
  const sockets: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(Number(address.split(':')[1]), '127.0.0.1');
    sockets.push(near, far);
    for (const socket of [near, far]) socket.on('error', () => {});
    near.pipe(far);
    far.pipe(near);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    proxy.close();
  });
  const { port } = proxy.address() as { port: number };
  return {
    address: `127.0.0.1:${port}`,
    cut: () => {
      for (const socket of sockets) socket.unpipe().pause();
    },
  };
}

it('watchers whose connection was silently lost free their slots for others', async () => {
  const server = await new Harness(impatient()).start();
  onTestFinished(() => server.stop());
  const { address, cut } = await severableProxy(server.address);
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  for (let i = 0; i < WATCH_STREAMS_MAX; i += 1) server.watch({ unit: 1 }, client);
  await until(() => server.feeds.opened.length === WATCH_STREAMS_MAX);

  const refused = await server.watch({ unit: 1 }).status;
  expect(refused.code).toBe(status.RESOURCE_EXHAUSTED);
  cut();
  server.feeds.last = 1;
  let watch = server.watch({ unit: 1 });
  onTestFinished(() => watch.call.cancel());
  while ((await Promise.race([watch.status, until(() => watch.events.length > 0)])) !== undefined) {
    watch = server.watch({ unit: 1 });
  }
  expect(watch.events).toHaveLength(1);
});

it('a connection that was lost with responses in flight is still closed', async () => {
  const server = await new Harness(impatient(), { sweepMs: 10 }).start();
  onTestFinished(() => server.stop());
  await server.call('Ledger/CreateAccounts', { accounts: [account(1), account(2)] });
  await server.call('Ledger/CreateTransfers', { transfers: [transfer(1)] });
  server.client.close();
  const { address, cut } = await severableProxy(server.address);
  const client = new RawClient(address, 2 ** 30);
  server.gateway.holding = true;
  const ids = Array.from({ length: 8_190 }, () => transfer(1).id);
  const request = framed(server.encode('LookupTransfersRequest', { ids }));
  // All answers together are more than the machine keeps for a line.
  const calls = Array.from({ length: READS_UNDER_WAY.start }, () => client.call('LookupTransfers'));
  for (const call of calls) call.stream.end(request);
  await until(() => server.gateway.held.length === calls.length);
  cut();
  server.gateway.release(...calls.keys());
  await until(() => server.limiter.connections === 0);
});
