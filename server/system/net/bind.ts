import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Http2Server } from 'node:http2';
import { createServer, type Server as NetServer, type Socket } from 'node:net';
import { type Server, ServerCredentials } from '@grpc/grpc-js';
import { resolver } from '../../../proto/resolver.ts';
import { EvenkeelError } from '../../core/error.ts';
import { hostAndPort } from './host-and-port.ts';

/** The diagnostics channel on which Node publishes each server that has started listening. */
const LISTENING = 'tracing:net.server.listen:asyncEnd';

/**
 * Binds a gRPC server, and returns its host:port, with the actual port if 0 was requested. Throws
 * `port_in_use`. `guard` receives the underlying HTTP/2 servers, one per IP address of the host,
 * which grpc-js doesn't expose.
 */
export async function bind(
  server: Server,
  address: string,
  guard: (underneath: Http2Server) => void = () => {},
): Promise<string> {
  const listening: NetServer[] = [];
  const collect = (event: unknown) => listening.push((event as { server: NetServer }).server);
  subscribe(LISTENING, collect);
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
    unsubscribe(LISTENING, collect);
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
 * Throws `port_in_use` if the address can't be bound now, so that startup can fail before it
 * changes anything.
 */
export async function checkFree(address: string): Promise<void> {
  const probe = createServer();
  await listen(probe, address);
  await new Promise((closed) => probe.close(closed));
}

/** Starts a non-gRPC server listening at the address. Throws `port_in_use`. */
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
 * Listens on every local IP address that the host name resolves to, as gRPC does: `localhost` has
 * two. Throws `port_in_use` if none can be bound.
 */
export async function listenOnAll(
  address: string,
  onConnection: (socket: Socket) => void,
): Promise<NetServer[]> {
  const { host, port } = hostAndPort(address);
  const found = await resolver.resolve(host).catch((cause: unknown) => {
    throw cannotListen(address, cause);
  });
  const attempts = await Promise.allSettled(
    found.map(async (one) => {
      const server = createServer(onConnection);
      await listen(server, `${one.address}:${port}`);
      // A failed accept is harmless: the caller connects again.
      return server.on('error', () => {});
    }),
  );
  const servers = attempts.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  if (servers.length === 0) throw (attempts[0] as PromiseRejectedResult).reason;
  return servers;
}

function cannotListen(address: string, cause: unknown): EvenkeelError {
  const { message, syscall } = cause as NodeJS.ErrnoException;
  const hint = syscall === 'getaddrinfo' ? '' : '. Is another server running there?';
  const text = `can't listen on ${address}: ${message}${hint}`;
  return new EvenkeelError('port_in_use', text, { cause });
}
