import type { ChannelCredentials } from '@grpc/grpc-js';
import type { LogLine } from '../../core/log-line.ts';
import type { Topology } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { certNameOf, type ServerRow, serversOf } from '../../system/config/servers.ts';
import { serverChannel } from '../../system/net/server-channel.ts';
import { ServerTls } from '../../system/tls/server-tls.ts';
import type { PeerEndpoint } from '../peers/links.ts';

/**
 * A member of the cluster, with `certName` (the name that its certificate must have) always set.
 */
export type NamedServer = Required<ServerRow>;

export function namedServers(config: ServerConfig, topology: Topology | null): NamedServer[] {
  return serversOf(config, topology).map((row) => ({ ...row, certName: certNameOf(row) }));
}

export function peersAmong(members: readonly NamedServer[], self: number): PeerEndpoint[] {
  return members
    .filter(({ id }) => id !== self)
    .map(({ id, zone, peerAddress, certName }) => ({ id, zone, address: peerAddress, certName }));
}

/**
 * Loads this server's TLS credentials, or returns null if TLS is not configured. Throws
 * `bad_certificate`.
 */
export async function openTls(config: ServerConfig, log: LogLine): Promise<ServerTls | null> {
  if (config.tls === undefined) return null;
  const { certName } = namedServers(config, null).find(({ id }) => id === config.server)!;
  return ServerTls.open({ ...config.tls, certName, log });
}

/**
 * Returns a function that makes the gRPC credentials for calling a member at its client address.
 * They check that member's certificate name.
 */
export function memberChannels(
  members: () => readonly NamedServer[],
  tls: ServerTls | null,
): (address: string) => ChannelCredentials {
  // No certificate has the empty name, so nobody is trusted at an address that no member has.
  const calleeAt = (address: string) =>
    members().findLast((member) => member.address === address) ?? { address, certName: '' };
  return (address) => serverChannel(() => calleeAt(address), tls);
}
