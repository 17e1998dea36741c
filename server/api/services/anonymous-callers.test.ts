import { once } from 'node:events';
import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { HealthImplementation, service as health } from 'grpc-health-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { issueClient } from '../../system/tls/issue.ts';
import { pemOf } from '../../system/tls/pem.ts';
import { TestPki } from '../../system/tls/testing/test-pki.ts';
import type { TransportLimits } from './connection-limiter.ts';
import { Harness } from './testing/harness.ts';

const pass = (bytes: Buffer) => bytes;

/** Starts a server that accepts plaintext only for health checks. */
async function start(limits: Partial<TransportLimits> = {}) {
  const pki = new TestPki();
  const members = [{ id: 1, certName: 'server-1' }];
  const rules = { tls: await pki.open(1), members: () => members };
  const harness = await new Harness(undefined, limits, rules).start();
  onTestFinished(() => {
    harness.stop();
    pki.remove();
  });
  const connect = (channel = credentials.createInsecure()) => {
    const client = new Client(harness.address, channel, {
      'grpc.ssl_target_name_override': 'server-1',
      'grpc.use_local_subchannel_pool': 1,
    });
    onTestFinished(() => client.close());
    return client;
  };
  const { key, cert } = pemOf(issueClient(pki.ca, 'cards'));
  const pems = [pemOf(pki.ca).cert, key, cert].map((text) => Buffer.from(text));
  return {
    stranger: connect,
    named: () => connect(credentials.createSsl(pems[0], pems[1], pems[2])),
  };
}

/** Leaves the call open, and gives its first answer. */
async function watchHealth(client: Client, service = ''): Promise<unknown> {
  const { path, requestSerialize, responseDeserialize } = health.Watch!;
  const call = client.makeServerStreamRequest(path, requestSerialize, responseDeserialize, {
    service,
  });
  call.on('error', () => {});
  return (await once(call, 'data'))[0];
}

function errorOf(client: Client): Promise<ServiceError | null> {
  const path = '/evenkeel.v1.Cluster/GetTopology';
  return new Promise((end) => client.makeUnaryRequest(path, pass, pass, Buffer.alloc(0), end));
}

it.each([{ calls: 4 }, { connections: 4 }])(
  'serves a client although anonymous callers hold all of %o with health checks',
  async (limits) => {
    const { stranger, named } = await start(limits);
    for (let i = 0; i < 4; i += 1) await watchHealth(stranger());
    expect(await errorOf(named())).toBeNull();
  },
);

it("evicts no client's connection for an anonymous one", async () => {
  const { stranger, named } = await start({ calls: 4 });
  for (const client of Array.from({ length: 4 }, named)) {
    await errorOf(client);
    await watchHealth(client);
  }
  await expect(watchHealth(stranger())).rejects.toThrow('RESOURCE_EXHAUSTED');
});

it('keeps none of the service names that anonymous callers make up', async () => {
  const added = vi.spyOn(HealthImplementation.prototype, 'addToServer');
  onTestFinished(() => added.mockRestore());
  const client = (await start()).stranger();
  for (const name of ['a', 'b', 'c']) {
    expect(await watchHealth(client, name)).toEqual({ status: 'SERVICE_UNKNOWN' });
  }
  expect(added.mock.contexts[0]).toHaveProperty('watchers.size', 1);
  expect(await watchHealth(client, 'evenkeel.v1.Cluster')).toEqual({ status: 'SERVING' });
});
