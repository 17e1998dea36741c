import { isIP } from 'node:net';
import { isLoopback } from '../../system/config/checks.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';

type Config = Pick<ServerConfig, 'consoleListen' | 'server' | 'servers'>;

const ANY_HOST = ['0.0.0.0', '::'];
/**
 * The only form of host:port that may go into a Content-Security-Policy header. It prevents header
 * injection.
 */
const SAFE_ADDRESS = /^(?:[\w.-]+|\[[\da-f:]+\]):\d{1,5}$/i;

/**
 * Returns the host:port at which users reach this server's web console. Null if there is no
 * console, or if it listens on loopback while users come from other machines.
 */
export function consoleAddressOf({ consoleListen, server, servers }: Config): string | null {
  if (consoleListen === undefined) return null;
  const { address } = servers.find(({ id }) => id === server)!;
  const { host, port } = hostAndPort(consoleListen);
  if (ANY_HOST.includes(host)) return `${address.slice(0, address.lastIndexOf(':'))}:${port}`;
  return isLoopback(consoleListen) && !isLoopback(address) ? null : consoleListen;
}

/**
 * Derives the `consoleListen` or `httpListen` for a server at address `to` from that of a server at
 * `from`. It keeps the port's offset from the API port, and keeps a wildcard or loopback-only host.
 */
export function movedConsole(consoleListen: string, from: string, to: string): string {
  const { host, port } = hostAndPort(consoleListen);
  const keepsHost = ANY_HOST.includes(host) || (isLoopback(consoleListen) && !isLoopback(from));
  const movedPort = port - hostAndPort(from).port + hostAndPort(to).port;
  return (keepsHost ? consoleListen : to).replace(/\d+$/, `${movedPort}`);
}

export function isSafeAddress(address: string): boolean {
  return SAFE_ADDRESS.test(address) && URL.canParse(`http://${address}`);
}

/**
 * Whether a plaintext request's `Host` header names this server. This prevents DNS rebinding, in
 * which a foreign page would count as the console's own. With TLS the browser checks the name
 * against the certificate.
 */
export function isOwnHost(header: string, config: Config, listen = config.consoleListen!): boolean {
  const name = URL.parse(`http://${header}`)?.hostname.replace(/^\[(.*)\]$/, '$1');
  if (name === undefined) return false;
  const own = [listen, config.servers.find(({ id }) => id === config.server)!.address];
  const names = ['localhost', ...own.map((address) => hostAndPort(address).host.toLowerCase())];
  return isIP(name) !== 0 || names.includes(name);
}

/**
 * Returns the browser origins of the console at this address. `localhost` and 127.0.0.1 yield both.
 */
export function originsOf(scheme: string, address: string): string[] {
  const { host, port } = hostAndPort(address);
  const isUsualLoopback = host === 'localhost' || host === '127.0.0.1';
  const addresses = isUsualLoopback ? [`localhost:${port}`, `127.0.0.1:${port}`] : [address];
  return addresses.map((one) => new URL(`${scheme}://${one}`).origin);
}
