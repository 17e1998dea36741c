import type { Topology } from '../../core/topology.ts';
import { hostAndPort } from '../net/host-and-port.ts';
import type { ConfigFields } from './schema.ts';

export type ServerRow = ConfigFields['servers'][number];

/** Gives the name that a server's certificate must bear. */
export function certNameOf({ certName, peerAddress }: ServerRow): string {
  return certName ?? hostAndPort(peerAddress).host;
}

/**
 * Gives the servers that the registry names. Their addresses come from the configuration or, for
 * servers that were added later, from the registry. Without a known registry these are the
 * configured servers.
 */
export function serversOf(config: ConfigFields, topology: Topology | null): readonly ServerRow[] {
  if (topology === null) return config.servers;
  return topology.servers.flatMap(({ id, zone, address, peerAddress, certName }): ServerRow[] => {
    const configured = config.servers.find((row) => row.id === id);
    if (configured !== undefined) return [configured];
    if (address === undefined || peerAddress === undefined) return [];
    return [{ id, zone, address, peerAddress, ...(certName !== undefined && { certName }) }];
  });
}
