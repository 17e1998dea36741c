import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { lookup } from 'node:dns/promises';
import type { Http2Server } from 'node:http2';
import { createServer, type Server as NetServer, type Socket } from 'node:net';
import { type Server, ServerCredentials } from '@grpc/grpc-js';
import { EvenkeelError } from '../../core/error.ts';
import { hostAndPort } from './host-and-port.ts';

/** Node publishes each server that has begun to listen on this channel. */
const LISTENING = 'tracing:net.server.listen:asyncEnd';

/**
 * Gives host:port, with the real port if 0 was asked for. Throws `port_in_use`.
 *
 * `guard` gets the HTTP/2 servers underneath, one for each address of the host. grpc-js gives
 * nobody access to them.
 */
export async function bind(
  server: Server,
  address: string,
  guard: (underneath: Http2Server) => void = () => {},
): Promise<string> {
  const listening: NetServer[] = [];
  const note = (event: unknown) => listening.push((event as { server: NetServer }).server);
  subscribe(LISTENING, note);
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  server.bindAsync(address, ServerCredentials.createInsecure(), (error, port) => {
    if (error === null) resolve(port);
    else reject(error);
  });
  let port: number;
  try {
    port = await promise;
  } catch (cause) {
    throw cannotListen(address, cause);
  } finally {
    unsubscribe(LISTENING, note);
  }
  const underneath = listening.filter((one) => portOf(one) === port);
  if (underneath.length === 0)
    throw new Error('this release of Node tells of no server that listens');
  for (const one of underneath) guard(one as Http2Server);
  return `${address.slice(0, address.lastIndexOf(':'))}:${port}`;
}

function portOf(server: NetServer): number | null {
  const address = server.address();
  return address === null || typeof address === 'string' ? null : address.port;
}

/**
 * Throws `port_in_use` if nobody could listen there now, so that a start can fail before it changes
 * anything.
 */
export async function checkFree(address: string): Promise<void> {
  const probe = createServer();
  await listen(probe, address);
  await new Promise((closed) => probe.close(closed));
}

/** Listens with a server that is not gRPC's. Throws `port_in_use`. */
export async function listen(server: NetServer, address: string): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  server.once('error', reject);
  server.listen(hostAndPort(address), resolve);
  try {
    await promise;
  } catch (cause) {
    throw cannotListen(address, cause);
  }
}

/**
 * Listens at each address of the host that this machine has, as gRPC does: `localhost` has two.
 * Throws `port_in_use` if there is none.
 */
export async function listenOnAll(
  address: string,
  onConnection: (socket: Socket) => void,
): Promise<NetServer[]> {
  const { host, port } = hostAndPort(address);
  const found = await lookup(host, { all: true }).catch((cause: unknown) => {
    throw cannotListen(address, cause);
  });
  const attempts = await Promise.allSettled(
    found.map(async (one) => {
      const server = createServer(onConnection);
      await listen(server, `${one.address}:${port}`);
      // A connection that can't be accepted is tried again by its caller.
      return server.on('error', () => {});
    }),
  );
  const servers = attempts.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (servers.length === 0) throw (attempts[0] as PromiseRejectedResult).reason;
  return servers;
}

function cannotListen(address: string, cause: unknown): EvenkeelError {
  const { message } = cause as Error;
  return new EvenkeelError(
    'port_in_use',
    `can't listen on ${address}: ${message}. Is another server running there?`,
    { cause },
  );
}
