import { once } from 'node:events';
import { createServer as createHttp2, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { withReconnect } from './reconnect.ts';
import { ServerCalls } from './server-calls.ts';

/** A server that drops connections until it is up, and then answers every call with an error of its own. */
async function serverThatIsDown() {
  const state = { isUp: false, answered: 0 };
  const http2 = createHttp2().on('stream', (stream: ServerHttp2Stream) => {
    state.answered += 1;
    const answer = { 'grpc-status': status.UNAVAILABLE, 'grpc-message': 'busy' };
    stream.resume().respond({ 'content-type': 'application/grpc', ...answer }, { endStream: true });
  });
  const port = createServer((socket) =>
    state.isUp ? http2.emit('connection', socket) : socket.destroy(),
  );
  await once(port.listen(0, '127.0.0.1'), 'listening');
  const calls = new ServerCalls();
  onTestFinished(() => {
    calls.close();
    port.close();
  });
  const address = `127.0.0.1:${(port.address() as AddressInfo).port}`;
  return { state, ask: vi.fn(() => calls.call(address, Cluster.method.getTopology, {}, 60_000)) };
}

it('reaches a server that has just come back, and repeats no call that it has answered', async () => {
  const { state, ask } = await serverThatIsDown();
  await expect(ask()).rejects.toThrow('No connection');
  state.isUp = true;
  await expect(withReconnect(ask)).rejects.toThrow('busy');
  expect(state.answered).toBe(1);
});

it('gives up on a server that stays down', async () => {
  const { ask } = await serverThatIsDown();
  await expect(withReconnect(ask)).rejects.toThrow('No connection');
  expect(ask).toHaveBeenCalledTimes(16);
});
