import { UNKNOWN_ZONE } from '../../consensus/quorum.ts';
import type { ServerId } from '../../consensus/types.ts';
import { SLOT_COUNT } from '../../ledger/layout.ts';

/** What the registry (unit 0) holds. All lists ascend by their first field. */
export interface Topology {
  readonly zones: readonly Zone[];
  readonly servers: readonly ServerPlace[];
  readonly ledgers: readonly LedgerDefinition[];
  /** Units are numbered from 1, and every server has a replica of each. */
  readonly units: number;
  /** Ids of removed servers are never used again. */
  readonly removed?: readonly ServerId[];
}

export interface Zone {
  readonly name: string;
  /** Zones of the same city are near each other. */
  readonly city: string;
  /** The zone leads this share of the units when all is well; 0 if it should lead none. */
  readonly leaderWeight: number;
  /** A drained zone leads no unit for now, whatever its weight. */
  readonly drained?: boolean;
}

export interface ServerPlace {
  readonly id: ServerId;
  readonly zone: string;
  /**
   * host:port for users and for other servers. Only servers that were added later have addresses
   * here: those of the first ones are configured.
   */
  readonly address?: string;
  readonly peerAddress?: string;
  /** The certificate of a server that was added later bears this name, if not its peer host. */
  readonly certName?: string;
}

/**
 * A ledger keeps one currency (or another quantity, such as pledged goods); `scale` is the number
 * of decimals of its minor unit.
 */
export interface LedgerDefinition {
  readonly ledger: number;
  readonly currency: string;
  readonly scale: number;
}

export const REGISTRY_UNIT = 0;

/** The unit that owns each slot: even, contiguous ranges in unit order. */
export function slotOwners(units: number): Uint16Array {
  const owners = new Uint16Array(SLOT_COUNT);
  for (let slot = 0; slot < SLOT_COUNT; slot += 1) {
    owners[slot] = 1 + Math.floor((slot * units) / SLOT_COUNT);
  }
  return owners;
}

/**
 * The server that should lead a unit while all is well: zones take turns by weight, and within a
 * zone its servers take turns. A drained zone has no turn. The result is 0 if no zone may lead.
 */
export function preferredLeader(
  topology: Pick<Topology, 'zones' | 'servers'>,
  unit: number,
): ServerId {
  const turns = turnsOf(topology);
  if (turns.length === 0) return 0;
  const zone = turns[unit % turns.length]!;
  const servers = topology.servers.filter((server) => server.zone === zone.name);
  if (servers.length === 0) return 0;
  return servers[Math.floor(unit / turns.length) % servers.length]!.id;
}

/** If all zones with a weight are drained, the other zones lead. */
function turnsOf({ zones, servers }: Pick<Topology, 'zones' | 'servers'>): Zone[] {
  const there = zones.filter((zone) => servers.some((server) => server.zone === zone.name));
  const open = there.filter((zone) => zone.drained !== true);
  const turns = open.flatMap((zone) => new Array<Zone>(zone.leaderWeight).fill(zone));
  return turns.length === 0 && open.length < there.length ? open : turns;
}

/**
 * A server is remote if its zone has no leader weight and all zones that have one are in other
 * cities. It campaigns last.
 */
export function isRemote(topology: Topology, server: ServerId): boolean {
  const zoneName = topology.servers.find((place) => place.id === server)?.zone;
  const zone = topology.zones.find((candidate) => candidate.name === zoneName);
  if (zone === undefined) return false;
  const leading = topology.zones.filter((candidate) => candidate.leaderWeight > 0);
  return leading.length > 0 && leading.every((other) => other.city !== zone.city);
}

/** A zone's number is its place in the list. */
export function zoneNumber({ zones }: Topology, zone: string | undefined): number {
  return zone === undefined ? UNKNOWN_ZONE : zones.findIndex(({ name }) => name === zone);
}
