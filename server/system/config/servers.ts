import type { Topology } from '../../core/topology.ts';
import { hostAndPort } from '../net/host-and-port.ts';
import type { ConfigFields } from './schema.ts';

export type ServerRow = ConfigFields['servers'][number];

/**
 * Returns the subject alternative name that a server's certificate must have. It defaults to the
 * host of its peer address.
 */
export function certNameOf({ certName, peerAddress }: ServerRow): string {
  return certName ?? hostAndPort(peerAddress).host;
}

/**
 * Returns the cluster's current servers with their addresses, which come from the configuration or,
 * for servers that were added later or have moved, from the topology. If the topology is still unknown (null), it returns
 * the configured servers.
 */
export function serversOf(config: ConfigFields, topology: Topology | null): readonly ServerRow[] {
  if (topology === null) return config.servers;
  return topology.servers.flatMap((member): ServerRow[] => {
    const { id, zone, address, peerAddress } = member;
    const configured = config.servers.find((row) => row.id === id);
    if (configured !== undefined && !member.formerPeerAddresses?.includes(configured.peerAddress))
      return [configured];
    const certName = configured === undefined ? member.certName : certNameOf(configured);
    if (address === undefined || peerAddress === undefined) return [];
    return [{ id, zone, address, peerAddress, ...(certName !== undefined && { certName }) }];
  });
}
