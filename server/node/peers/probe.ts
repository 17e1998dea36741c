import { connect, type Socket } from 'node:net';
import { type Resolver, resolver as sharedResolver } from '../../../proto/resolver.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import { CONNECT_MS_MAX } from './limits.ts';

/**
 * The outcome of a TCP connection attempt:
 * - a socket: connected;
 * - `refused`: nothing listens on the port, so the process is dead;
 * - `silent`: a timeout or any other failure, which proves nothing.
 */
export type ProbeResult = Socket | 'refused' | 'silent';

/**
 * Opens a TCP connection with a timeout, and calls `done` once, unless cancelled. The caller must
 * close the socket. The timeout starts only after the first DNS lookup of the host.
 */
export function probeTcp(
  address: string,
  done: (result: ProbeResult) => void,
  resolver: Resolver = sharedResolver,
): { readonly cancel: () => void } {
  const socket = connect({ ...hostAndPort(address), lookup: resolver.lookup });
  let ended = false;
  const end = (result: ProbeResult | null) => {
    if (ended) return;
    ended = true;
    if (result === socket) socket.setTimeout(0);
    else socket.destroy();
    if (result !== null) done(result);
  };
  void resolver.waitForAddresses([address]).then(() => {
    if (!ended) socket.setTimeout(CONNECT_MS_MAX, () => end('silent'));
  });
  socket.on('connect', () => end(socket));
  // A destroyed socket may still emit an error, which would crash the process without this
  // listener.
  socket.on('error', (error: NodeJS.ErrnoException) => {
    end(error.code === 'ECONNREFUSED' ? 'refused' : 'silent');
  });
  return { cancel: () => end(null) };
}
