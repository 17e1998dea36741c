import { isIP } from 'node:net';
import { isLoopback } from '../../system/config/checks.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';

type Config = Pick<ServerConfig, 'consoleListen' | 'server' | 'servers'>;

const ANY_HOST = ['0.0.0.0', '::'];
/** A policy's header takes nothing else as a host, and no other text may get into it. */
const PLAIN_ADDRESS = /^(?:[\w.-]+|\[[\da-f:]+\]):\d{1,5}$/i;

/**
 * Gives the host:port at which the cluster's users reach this server's console. A console on
 * loopback has none if they come from other machines: there the address would lead elsewhere.
 */
export function consoleAddressOf({ consoleListen, server, servers }: Config): string | null {
  if (consoleListen === undefined) return null;
  const { address } = servers.find(({ id }) => id === server)!;
  const { host, port } = hostAndPort(consoleListen);
  if (ANY_HOST.includes(host)) return `${address.slice(0, address.lastIndexOf(':'))}:${port}`;
  return isLoopback(consoleListen) && !isLoopback(address) ? null : consoleListen;
}

/**
 * Gives the `consoleListen` or `httpListen` of a server at `to` that is set up like one at `from`. It keeps its
 * distance from the port for users, and stays on loopback, or on all addresses, if it was there.
 */
export function movedConsole(consoleListen: string, from: string, to: string): string {
  const { host, port } = hostAndPort(consoleListen);
  const keepsHost = ANY_HOST.includes(host) || (isLoopback(consoleListen) && !isLoopback(from));
  const movedPort = port - hostAndPort(from).port + hostAndPort(to).port;
  return (keepsHost ? consoleListen : to).replace(/\d+$/, `${movedPort}`);
}

export function isPlainAddress(address: string): boolean {
  return PLAIN_ADDRESS.test(address) && URL.canParse(`http://${address}`);
}

/**
 * Tells whether the header `host` of a plaintext request may mean this server. Whoever owns another
 * name can point it here, and their page would then count as the console's own. With TLS the
 * browser holds the name against the certificate.
 */
export function isOwnHost(header: string, config: Config, listen = config.consoleListen!): boolean {
  const name = URL.parse(`http://${header}`)?.hostname.replace(/^\[(.*)\]$/, '$1');
  if (name === undefined) return false;
  const own = [listen, config.servers.find(({ id }) => id === config.server)!.address];
  const names = ['localhost', ...own.map((address) => hostAndPort(address).host.toLowerCase())];
  return isIP(name) !== 0 || names.includes(name);
}

/** Lists the origins under which a browser may know the console at this address. */
export function originsOf(scheme: string, address: string): string[] {
  const { host, port } = hostAndPort(address);
  const isUsualLoopback = host === 'localhost' || host === '127.0.0.1';
  const addresses = isUsualLoopback ? [`localhost:${port}`, `127.0.0.1:${port}`] : [address];
  return addresses.map((one) => new URL(`${scheme}://${one}`).origin);
}
