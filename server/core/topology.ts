/**
 * server/core/ is all that a server decides. It has no clock, randomness, I/O or promises of its
 * own. A host passes in a `Clock`, a `Disk`, the `Books`, random numbers and a way to send, and
 * calls the core; slow work ends in a callback. server/node/ is the host in production and sim/ in
 * simulations, so the simulator runs the production code and a seed repeats a run exactly.
 *
 * The accounts of a cluster are sharded into units, numbered from 1. Each unit is a Raft group
 * (consensus/) that replicates a ledger machine (ledger/) and keeps its state in a database, its
 * books. Unit 0, the registry, replicates the `Topology` below: zones, servers, ledgers, and which
 * servers hold which unit. The functions here give each server the same answer from the same
 * topology, so servers agree on who should hold and lead a unit without asking each other. A
 * server's topology may lag behind the registry's, and all users of it must allow for that.
 *
 * A write comes in through codec/ and gateway/, is taken to the unit's leader by peers/, is
 * proposed by unit/, replicated by replication/, made durable by log/, applied, and later written
 * to books/. reads/ and feed/ answer from the applied state. registry/, placement/, leadership/ and
 * catch-up/ keep replicas and leaders where they belong, and access/ says who may do what. server/
 * ties all of it together. The folders import each other in one direction only.
 *
 * The files beside this one are what the folders share; limits.ts has the bounds and timeouts. An
 * `EvenkeelError` has a code that a caller may act on. An exception out of a tick or a turn means
 * that the state can't be trusted, and the host ends the process. Begin with server/server.ts.
 */
import type { ServerId } from '../../consensus/types.ts';
import { SLOT_COUNT } from '../../ledger/layout.ts';

/** What the registry (unit 0) holds. All lists ascend by their first field. */
export interface Topology {
  readonly zones: readonly Zone[];
  readonly servers: readonly ServerPlace[];
  readonly ledgers: readonly LedgerDefinition[];
  /** Units are numbered from 1. */
  readonly units: number;
  /** So many of the units, the last ones, have a single slot each. Without it none. */
  readonly spareUnits?: number;
  /** Ids of removed servers are never used again. */
  readonly removed?: readonly ServerId[];
  /** Each placed unit has this many copies that vote: 3 or 5. Without it REPLICAS_BY_DEFAULT. */
  readonly copies?: number;
  /** This is absent until the first entry about the layout. */
  readonly layout?: Layout;
}

/** These decide which unit holds an account, and never change. */
export type UnitCounts = Pick<Topology, 'units' | 'spareUnits'>;

export const REPLICAS_BY_DEFAULT = 3;

/** A commit outlives the loss of any one of these. */
export type Survives = 'zone' | 'city';

/** Where units live, and what their commits rest on. */
export interface Layout {
  readonly survives: Survives;
  /** These servers, at most two, hold every unit, where need be without a vote. */
  readonly keepers: readonly ServerId[];
  /** A unit without a placement is on all servers. */
  readonly placements: readonly Placement[];
  /** `survives` is `city` while it is set. */
  readonly arbiter?: ArbiterSetting;
}

/** A bucket that decides which of two cities may go on alone (arbiter/). */
export interface ArbiterSetting {
  /** s3://BUCKET/PREFIX. Each server has the endpoint and the credentials in its environment. */
  readonly url: string;
  /** This city may go on alone. At most one server stands elsewhere. */
  readonly city: string;
  readonly generation: number;
  /** The layout gets this rule, and this arbiter or none, once no old waiver can be used any more. */
  readonly next?: { readonly survives: Survives; readonly url?: string };
}

const RECORDS_PER_GENERATION = 2 ** 28;

/** A membership names a record of the arbiter by this number. */
export function waiverOf(generation: number, record: number): number {
  return generation * RECORDS_PER_GENERATION + record;
}

export function generationOf(waiver: number): number {
  return Math.floor(waiver / RECORDS_PER_GENERATION);
}

export interface Placement {
  readonly unit: number;
  /** The first server leads while all is well. A removed one stays until another takes its place. */
  readonly servers: readonly ServerId[];
  /** No copy may lie outside these zones. */
  readonly zones?: readonly string[];
  /** While a copy moves, these are the servers from before the move. */
  readonly before?: readonly ServerId[];
  /** The unit is to get these servers, copy by copy. */
  readonly goal?: readonly ServerId[];
}

/** Zone names are used in folder names and in link rules, where a number means a server. */
export const ZONE_NAME = /^[a-z][a-z0-9-]{0,31}$/;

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
  /** An ISO 4217 code. It may be added later, and then never changes. */
  readonly currencyCode?: string | undefined;
}

export const REGISTRY_UNIT = 0;

/**
 * The unit that owns each slot: contiguous ranges in unit order. A spare unit has one slot, so it
 * stays nearly empty until parties are chosen for it. The other units share the rest evenly.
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

/** Counts the spare units by how many slots each unit has. Any other unit has at least four. */
export function spareUnitsAmong(slotCounts: readonly number[]): number {
  return slotCounts.filter((count) => count === 1).length;
}

/** The part of a topology that says who holds and leads a unit. */
export type Places = Pick<Topology, 'zones' | 'servers' | 'units' | 'layout'>;

export function placementOf(
  { layout }: Pick<Topology, 'layout'>,
  unit: number,
): Placement | undefined {
  const placements = layout?.placements ?? [];
  // Mostly all units have one.
  if (placements[unit - 1]?.unit === unit) return placements[unit - 1];
  return placements.find((placement) => placement.unit === unit);
}

/** The registry wants these servers to have a copy of the unit, those that are to vote first. */
export function holdersOf(topology: Places, unit: number): readonly ServerId[] {
  const placement = placementOf(topology, unit);
  if (placement === undefined) return topology.servers.map(({ id }) => id);
  return [...new Set([...placement.servers, ...topology.layout!.keepers])];
}

/** A fourth voter would survive no more than three, so it waits for the fifth. */
export function votersOfList(servers: readonly ServerId[]): readonly ServerId[] {
  return servers.length === 4 ? servers.slice(0, 3) : servers;
}

/**
 * The server that should lead a unit while all is well: the first of its placement, or while that is
 * drained or removed another one, a near one if there is. For other units zones take turns by weight,
 * and within a zone its servers take turns. The result is 0 if no zone may lead.
 */
export function preferredLeader(topology: Places, unit: number): ServerId {
  const placement = placementOf(topology, unit);
  if (placement === undefined) return leaderByTurns(topology, unit);
  const mayLead = (id: ServerId) => {
    const zone = zoneOfServer(topology, id);
    return zone !== undefined && zone.drained !== true;
  };
  const able = placement.servers.filter(mayLead);
  const isBest = (id: ServerId) => id === placement.servers[0] || !isRemote(topology, id);
  return able.find(isBest) ?? able[0] ?? 0;
}

function leaderByTurns(topology: Places, unit: number): ServerId {
  const turns = turnsOf(topology);
  if (turns.length === 0) return 0;
  // With more turns than units the first zone would lead all. Without a layout the previous
  // release leaves it so, and beside it leadership would wander if this one chose otherwise.
  const isStretched = topology.layout !== undefined && turns.length > topology.units;
  const turn = isStretched
    ? Math.floor(((Math.max(unit, 1) - 0.5) * turns.length) / topology.units)
    : unit % turns.length;
  const servers = topology.servers.filter((server) => server.zone === turns[turn]!.name);
  return servers[(isStretched ? unit : Math.floor(unit / turns.length)) % servers.length]!.id;
}

/** The result is undefined for a server that is no member. */
export function zoneOfServer(
  { zones, servers }: Pick<Topology, 'zones' | 'servers'>,
  server: ServerId,
): Zone | undefined {
  const name = servers.find(({ id }) => id === server)?.zone;
  return zones.find((zone) => zone.name === name);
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
export function isRemote(topology: Places, server: ServerId): boolean {
  const zone = zoneOfServer(topology, server);
  if (zone === undefined) return false;
  const leading = topology.zones.filter((candidate) => candidate.leaderWeight > 0);
  return leading.length > 0 && leading.every((other) => other.city !== zone.city);
}

/** A server stands in this zone of this city. */
export interface Site {
  readonly zone: string;
  readonly city: string;
}

/** Gives the site of a server, also of a removed one; undefined for a stranger. */
export type SiteOf = (server: ServerId) => Site | undefined;

/** Gives the sites of the members alone. */
export function sitesOf(topology: Pick<Topology, 'zones' | 'servers'>): SiteOf {
  return (server) => {
    const zone = zoneOfServer(topology, server);
    return zone && { zone: zone.name, city: zone.city };
  };
}
