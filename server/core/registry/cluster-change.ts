import { SERVER_ID_MAX, type ServerId } from '../../../consensus/types.ts';
import { isAddress, isCertName } from '../address.ts';
import { isIntegerIn } from '../integer.ts';
import type { Topology, TopologyServer } from '../topology.ts';

/** Gives a server a new host:port for clients, and one for other servers. */
export interface AddressChange {
  readonly change: 'setAddress';
  readonly id: ServerId;
  readonly address: string;
  readonly peerAddress: string;
  /** The peer address until now. The registry doesn't know those of the founding servers. */
  readonly formerPeerAddress: string;
}

const FORMER_ADDRESSES_MAX = 16;

/**
 * An operator's change of the cluster's servers, or the draining or restoring of a zone. The
 * cluster's metadata log stores the request itself.
 */
export type ClusterChange =
  | { readonly change: 'addServer'; readonly server: TopologyServer }
  | {
      readonly change: 'removeServers';
      readonly ids: readonly ServerId[];
      /**
       * Accepts that afterwards the loss of one more zone could stop the cluster. Only the leader
       * that proposes the change reads this.
       */
      readonly acceptRisk?: boolean;
    }
  | AddressChange
  /** Moves all leaders out of the zone until it is restored. */
  | { readonly change: 'drainZone'; readonly zone: string }
  | { readonly change: 'restoreZone'; readonly zone: string };

/** Why a change of servers or zones is refused: `code` is stable, and `message` says what to do. */
export interface ChangeRefusal {
  readonly code:
    | 'member_exists'
    | 'member_unknown'
    | 'server_id_used'
    | 'too_many_servers'
    | 'second_far_server'
    | 'last_voter'
    | 'quorum_at_risk'
    | 'zone_loss_at_risk'
    | 'change_in_flight'
    | 'zone_unknown';
  readonly message: string;
}

/** Returns the topology after a change, which must have passed `refusalByState`. */
export function changedTopology(topology: Topology, change: ClusterChange): Topology {
  switch (change.change) {
    case 'addServer': {
      const servers = [...topology.servers, change.server].sort((a, b) => a.id - b.id);
      return { ...topology, servers };
    }
    case 'removeServers': {
      const servers = topology.servers.filter(({ id }) => !change.ids.includes(id));
      const removed = [...(topology.removed ?? []), ...change.ids].sort((a, b) => a - b);
      return { ...topology, servers, removed };
    }
    case 'setAddress': {
      const { id, address, peerAddress, formerPeerAddress } = change;
      const servers = topology.servers.map((server): TopologyServer => {
        if (server.id !== id) return server;
        // A certificate name that defaults to the host of the peer address must not change with it.
        const certName = server.certName ?? (server.peerAddress && hostOf(server.peerAddress));
        const former = new Set([...(server.formerPeerAddresses ?? []), formerPeerAddress]);
        const formerPeerAddresses = [...former].slice(-FORMER_ADDRESSES_MAX);
        return {
          ...server,
          address,
          peerAddress,
          formerPeerAddresses,
          ...(certName && { certName }),
        };
      });
      return { ...topology, servers };
    }
    default: {
      const drained = change.change === 'drainZone';
      const zones = topology.zones.map((zone) =>
        zone.name === change.zone ? { ...zone, drained } : zone,
      );
      return { ...topology, zones };
    }
  }
}

/**
 * Returns why a change is malformed, or null. The sender may run another release, so its types are
 * not trusted.
 */
export function changeProblem(change: ClusterChange): string | null {
  switch (change.change) {
    case 'addServer':
      return serverProblem(change.server);
    case 'removeServers':
      if (!Array.isArray(change.ids) || change.ids.length === 0) return 'ids: none given';
      if (new Set(change.ids).size < change.ids.length) return 'ids: one is given twice';
      if (!change.ids.every(isServerId)) return `ids: each is 1 to ${SERVER_ID_MAX}`;
      return ['boolean', 'undefined'].includes(typeof change.acceptRisk)
        ? null
        : 'acceptRisk: true or false';
    case 'setAddress':
      if (typeof change.formerPeerAddress !== 'string') return 'formerPeerAddress: not given';
      return isServerId(change.id) ? addressProblem(change) : `id: must be 1 to ${SERVER_ID_MAX}`;
    case 'drainZone':
    case 'restoreZone':
      return typeof change.zone === 'string' && change.zone !== '' ? null : 'zone: not given';
    default:
      return 'its kind is unknown';
  }
}

function serverProblem(server: TopologyServer): string | null {
  if (typeof server !== 'object' || server === null) return 'server: not given';
  if (!isServerId(server.id)) return `id: must be 1 to ${SERVER_ID_MAX}`;
  if (typeof server.zone !== 'string' || server.zone === '') return 'zone: not given';
  const problem = addressProblem(server);
  if (problem !== null) return problem;
  const { certName } = server;
  if (certName === undefined || (typeof certName === 'string' && isCertName(certName))) return null;
  return 'certName: must be a DNS name without a wildcard, or an IP address';
}

function addressProblem(server: Pick<TopologyServer, 'address' | 'peerAddress'>): string | null {
  for (const field of ['address', 'peerAddress'] as const) {
    if (!isAddress(server[field] ?? '')) return `${field}: must be host:port`;
  }
  return null;
}

function hostOf(address: string): string {
  return address.replace(/:\d+$/, '').replace(/^\[|]$/g, '');
}

function isServerId(id: unknown): id is ServerId {
  return isIntegerIn(id, 1, SERVER_ID_MAX);
}
