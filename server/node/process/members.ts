import type { ChannelCredentials } from '@grpc/grpc-js';
import type { LogLine } from '../../core/log-line.ts';
import type { Topology } from '../../core/topology.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { certNameOf, type ServerRow, serversOf } from '../../system/config/servers.ts';
import { serverChannel } from '../../system/net/server-channel.ts';
import { ServerTls } from '../../system/tls/server-tls.ts';
import type { PeerPlace } from '../peers/links.ts';

/** The name that the server's certificate must bear is filled in here. */
export type NamedServer = Required<ServerRow>;

export function membersOf(config: ServerConfig, topology: Topology | null): NamedServer[] {
  return serversOf(config, topology).map((row) => ({ ...row, certName: certNameOf(row) }));
}

export function peersAmong(members: readonly NamedServer[], self: number): PeerPlace[] {
  return members
    .filter(({ id }) => id !== self)
    .map(({ id, zone, peerAddress, certName }) => ({ id, zone, address: peerAddress, certName }));
}

/** Gives null for a server without TLS. Throws `bad_certificate`. */
export async function openTls(config: ServerConfig, log: LogLine): Promise<ServerTls | null> {
  if (config.tls === undefined) return null;
  const { certName } = membersOf(config, null).find(({ id }) => id === config.server)!;
  return ServerTls.open({ ...config.tls, certName, log });
}

/** The result gives the credentials for calling a member at its address for users. */
export function memberChannels(
  members: () => readonly NamedServer[],
  tls: ServerTls | null,
): (address: string) => ChannelCredentials {
  // No certificate bears the empty name, so nobody is believed at an address that has left.
  const calleeAt = (address: string) =>
    members().findLast((member) => member.address === address) ?? { address, certName: '' };
  return (address) => serverChannel(() => calleeAt(address), tls);
}
