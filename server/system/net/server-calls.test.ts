import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { ServerCalls } from './server-calls.ts';
import { startProxy } from './testing/proxy.ts';

it('calls another server directly although the environment names a proxy', async () => {
  const proxy = await startProxy();
  vi.stubEnv('https_proxy', `http://${proxy.address}`);
  const server = createServer((socket) => socket.destroy());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const calls = new ServerCalls();
  onTestFinished(() => {
    calls.close();
    server.close();
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  calls.call(address, Cluster.method.getTopology, {}).catch(() => {});
  await once(server, 'connection');
  expect(proxy.methods).toEqual([]);
});
