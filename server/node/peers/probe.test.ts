import type { LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { Resolver } from '../../../proto/resolver.ts';
import { CONNECT_MS_MAX } from './limits.ts';
import { type ProbeResult, probeTcp } from './probe.ts';

const LOOPBACK: LookupAddress = { address: '127.0.0.1', family: 4 };

/** Probes a name that `lookUpAll` resolves, at the port of a new listener on 127.0.0.1. */
async function probe(lookUpAll: () => Promise<LookupAddress[]>): Promise<ProbeResult> {
  const server = createServer((socket) => socket.destroy());
  onTestFinished(() => void server.close());
  await once(server.listen(0, LOOPBACK.address), 'listening');
  const { port } = server.address() as AddressInfo;
  return new Promise(
    (resolve) => void probeTcp(`peer.example:${port}`, resolve, new Resolver(lookUpAll)),
  );
}

it('waits for a first lookup that takes longer than the timeout for connecting', async () => {
  expect(await probe(() => sleep(1.2 * CONNECT_MS_MAX, [LOOPBACK]))).toBeInstanceOf(Socket);
});

it('tries the next address of a name if the first fails', async () => {
  expect(await probe(async () => [{ address: '::1', family: 6 }, LOOPBACK])).toBeInstanceOf(Socket);
});

it('does not take a failed lookup as proof that the peer is dead', async () => {
  const error = Object.assign(new Error('getaddrinfo'), { code: 'ENOTFOUND' });
  expect(await probe(() => Promise.reject(error))).toBe('silent');
});
