/**
 * The cluster's topology, and pure functions of it. Every server computes the same result from the
 * same topology, so servers agree on who should hold and lead a unit without asking each other. A
 * server's topology may lag behind the cluster registry's, and all callers must allow for that.
 */
import type { ServerId } from '../../consensus/types.ts';
import { SLOT_COUNT } from '../../ledger/layout.ts';

/**
 * The cluster's zones, servers, ledgers and unit placements, as its metadata Raft group (unit 0)
 * replicates them. Each list is sorted by its items' first field.
 */
export interface Topology {
  readonly zones: readonly Zone[];
  readonly servers: readonly TopologyServer[];
  readonly ledgers: readonly LedgerDefinition[];
  /** Number of units (shards). They are numbered from 1. */
  readonly units: number;
  /**
   * Number of units (shards) that are kept nearly empty for future growth. They are the last ones,
   * and each owns only one of the hash slots that map accounts to units. The default is 0.
   */
  readonly spareUnits?: number;
  /** Ids of removed servers, which are never reused. */
  readonly removed?: readonly ServerId[];
  /**
   * Number of voting replicas of each unit that has a placement: 3 or 5. The default is
   * REPLICAS_BY_DEFAULT.
   */
  readonly copies?: number;
  /**
   * Which servers hold each unit, and which failure a commit must survive. Absent until either is
   * first changed.
   */
  readonly layout?: Layout;
}

/** The fields of the topology that map accounts to units. They never change. */
export type UnitCounts = Pick<Topology, 'units' | 'spareUnits'>;

export const REPLICAS_BY_DEFAULT = 3;

/** The failure domain whose loss a committed entry survives. */
export type FailureDomain = 'zone' | 'city';

/** Which servers hold each unit, and which failure a commit must survive. */
export interface Layout {
  readonly survives: FailureDomain;
  /** The full replicas: at most 2 servers that hold every unit, as non-voters where necessary. */
  readonly keepers: readonly ServerId[];
  /** The servers of each placed unit. A unit without a placement is on all servers. */
  readonly placements: readonly Placement[];
  /** The tie-breaker between two cities, if any. While it is set, `survives` is `city`. */
  readonly arbiter?: ArbiterSetting;
}

/**
 * Configuration of the arbiter: an S3 bucket that decides which of two cities may continue alone
 * (arbiter/).
 */
export interface ArbiterSetting {
  /**
   * The bucket, as s3://BUCKET/PREFIX. Each server takes the endpoint and credentials from its
   * environment.
   */
  readonly url: string;
  /**
   * The primary city, which may keep committing alone when the other city is unreachable. At most
   * one server is in another city.
   */
  readonly city: string;
  readonly generation: number;
  /**
   * An operator's change that is not in force yet: the failure that commits are to survive, and the
   * bucket of the new tie-breaker (no `url` removes it). It waits until no Raft group can use a
   * permission of the current tie-breaker to commit in one city.
   */
  readonly next?: { readonly survives: FailureDomain; readonly url?: string };
}

const RECORDS_PER_GENERATION = 2 ** 28;

/**
 * Returns the fencing token (waiver) for a tie-breaker's permission to commit in one city alone.
 * `record` is the permission's number in the tie-breaker's bucket, and `generation` the version of
 * its configuration. Later permissions get higher tokens, even across configurations.
 */
export function waiverOf(generation: number, record: number): number {
  return generation * RECORDS_PER_GENERATION + record;
}

/**
 * Returns the version (generation) of the arbiter's configuration that is encoded in a waiver: the
 * fencing token that lets a Raft group commit in one city alone.
 */
export function generationOf(waiver: number): number {
  return Math.floor(waiver / RECORDS_PER_GENERATION);
}

/** The servers that hold one unit's replicas. */
export interface Placement {
  readonly unit: number;
  /**
   * The unit's servers, with the preferred leader first. A removed server stays listed until it is
   * replaced.
   */
  readonly servers: readonly ServerId[];
  /** The zones to which the unit's replicas are restricted, if any. */
  readonly zones?: readonly string[];
  /** While a replica is being moved: the unit's servers before the move. */
  readonly before?: readonly ServerId[];
  /** The target servers of a move, which proceeds one replica at a time. */
  readonly goal?: readonly ServerId[];
}

/**
 * Valid zone names. They are used in folder names, and in network link rules, where a number would
 * mean a server.
 */
export const ZONE_NAME = /^[a-z][a-z0-9-]{0,31}$/;

export interface Zone {
  readonly name: string;
  /** The zone's city (region). Zones of one city have low latency between them. */
  readonly city: string;
  /** Relative weight that sets how many units the zone leads while all is well. 0 means none. */
  readonly leaderWeight: number;
  /** Whether the zone is drained: it then leads no unit, whatever its weight. */
  readonly drained?: boolean;
}

/** A server as the topology lists it. */
export interface TopologyServer {
  readonly id: ServerId;
  readonly zone: string;
  /**
   * The host:port for clients. Only servers that were added later or have moved have addresses here;
   * the founding servers' addresses are in the configuration.
   */
  readonly address?: string;
  readonly peerAddress?: string;
  /**
   * The latest peer addresses that the server had before an operator changed them. A configuration that still
   * lists one of them is out of date, and is overridden.
   */
  readonly formerPeerAddresses?: readonly string[];
  /**
   * The name in the TLS certificate of a server that was added later, if it differs from the host
   * of its peer address.
   */
  readonly certName?: string;
}

/**
 * A ledger and its currency (or other quantity, such as pledged goods). `scale` is the number of
 * decimals of its minor unit.
 */
export interface LedgerDefinition {
  readonly ledger: number;
  readonly currency: string;
  readonly scale: number;
  /** The ISO 4217 code. It may be added later, and then never changes. */
  readonly currencyCode?: string | undefined;
}

export const REGISTRY_UNIT = 0;

/**
 * Returns the unit that owns each hash slot, in contiguous ranges in unit order. A spare unit has a
 * single slot, so it stays nearly empty until customers are deliberately put there. The other units
 * share the remaining slots evenly.
 */
export function slotOwners(units: number, spareUnits = 0): Uint16Array {
  const [evenUnits, evenSlots] = [units - spareUnits, SLOT_COUNT - spareUnits];
  const owners = new Uint16Array(SLOT_COUNT);
  for (let slot = 0; slot < SLOT_COUNT; slot += 1) {
    owners[slot] =
      1 +
      (slot < evenSlots
        ? Math.floor((slot * evenUnits) / evenSlots)
        : evenUnits + slot - evenSlots);
  }
  return owners;
}

/** Whether a unit with this number of hash slots is spare. Any other unit has at least 4. */
export function isSpareUnit(slotCount: number): boolean {
  return slotCount === 1;
}

/** Returns the number of spare units, given each unit's number of hash slots. */
export function spareUnitsAmong(slotCounts: readonly number[]): number {
  return slotCounts.filter(isSpareUnit).length;
}

/** The part of a topology that determines which servers hold and lead a unit. */
export type PlacementTopology = Pick<Topology, 'zones' | 'servers' | 'units' | 'layout'>;

export function placementOf(
  { layout }: Pick<Topology, 'layout'>,
  unit: number,
): Placement | undefined {
  const placements = layout?.placements ?? [];
  // Fast path: usually every unit has a placement.
  if (placements[unit - 1]?.unit === unit) return placements[unit - 1];
  return placements.find((placement) => placement.unit === unit);
}

/**
 * Returns the servers that should have a replica of the unit: those of its placement first, then
 * the full replicas. A unit without a placement is on all servers.
 */
export function holdersOf(topology: PlacementTopology, unit: number): readonly ServerId[] {
  const placement = placementOf(topology, unit);
  if (placement === undefined) return topology.servers.map(({ id }) => id);
  return [...new Set([...placement.servers, ...topology.layout!.keepers])];
}

/**
 * Returns which of a placement's servers should vote: all, except the 4th of 4, because 4 voters
 * tolerate no more failures than 3.
 */
export function votersOfList(servers: readonly ServerId[]): readonly ServerId[] {
  return servers.length === 4 ? servers.slice(0, 3) : servers;
}

/**
 * Returns the server that should lead a unit while all is well, or 0 if no zone may lead.
 * - With a placement: its first server. If that is drained or removed, another one, preferably not
 *   remote.
 * - Without: zones are assigned round robin by weight, and so are the servers within a zone.
 */
export function preferredLeader(topology: PlacementTopology, unit: number): ServerId {
  const placement = placementOf(topology, unit);
  if (placement === undefined) return roundRobinLeader(topology, unit);
  const mayLead = (id: ServerId) => {
    const zone = zoneOfServer(topology, id);
    return zone !== undefined && zone.drained !== true;
  };
  const able = placement.servers.filter(mayLead);
  const isBest = (id: ServerId) => id === placement.servers[0] || !isRemote(topology, id);
  return able.find(isBest) ?? able[0] ?? 0;
}

function roundRobinLeader(topology: PlacementTopology, unit: number): ServerId {
  const rotation = zoneRotation(topology);
  if (rotation.length === 0) return 0;
  // With more weighted slots than units, the first zone would lead all units, so the slots are
  // sampled evenly. Not without a layout, though: the previous release doesn't sample then, and
  // leadership would bounce between servers of the two releases.
  const isStretched = topology.layout !== undefined && rotation.length > topology.units;
  const slot = isStretched
    ? Math.floor(((Math.max(unit, 1) - 0.5) * rotation.length) / topology.units)
    : unit % rotation.length;
  const servers = topology.servers.filter((server) => server.zone === rotation[slot]!.name);
  return servers[(isStretched ? unit : Math.floor(unit / rotation.length)) % servers.length]!.id;
}

/** Returns the server's zone, or undefined if the server is not a member. */
export function zoneOfServer(
  { zones, servers }: Pick<Topology, 'zones' | 'servers'>,
  server: ServerId,
): Zone | undefined {
  const name = servers.find(({ id }) => id === server)?.zone;
  return zones.find((zone) => zone.name === name);
}

/**
 * Returns the round robin of zones that lead, with each zone repeated `leaderWeight` times. If all
 * zones with a weight are drained, it returns the other zones.
 */
function zoneRotation({ zones, servers }: Pick<Topology, 'zones' | 'servers'>): Zone[] {
  const populated = zones.filter((zone) => servers.some((server) => server.zone === zone.name));
  const open = populated.filter((zone) => zone.drained !== true);
  const rotation = open.flatMap((zone) => new Array<Zone>(zone.leaderWeight).fill(zone));
  return rotation.length === 0 && open.length < populated.length ? open : rotation;
}

/**
 * Whether the server is in a standby city: no zone of its city is configured to lead units (leader
 * weight above 0), but some zone elsewhere is. Such a server campaigns last in elections.
 */
export function isRemote(topology: PlacementTopology, server: ServerId): boolean {
  const zone = zoneOfServer(topology, server);
  if (zone === undefined) return false;
  const leading = topology.zones.filter((candidate) => candidate.leaderWeight > 0);
  return leading.length > 0 && leading.every((other) => other.city !== zone.city);
}

/** A server's zone and city. */
export interface ServerSite {
  readonly zone: string;
  readonly city: string;
}

/** Returns a server's zone and city, also for a removed server, or undefined for an unknown one. */
export type SiteOf = (server: ServerId) => ServerSite | undefined;

/** Returns a look-up of servers' zones and cities that knows only current members. */
export function sitesOf(topology: Pick<Topology, 'zones' | 'servers'>): SiteOf {
  return (server) => {
    const zone = zoneOfServer(topology, server);
    return zone && { zone: zone.name, city: zone.city };
  };
}
