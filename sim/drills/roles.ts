import type { ServerId } from '../../consensus/types.ts';
import { canCommit } from '../../server/core/placement/risk.ts';
import {
  holdersOf,
  isRemote,
  placementOf,
  preferredLeader,
  sitesOf,
  type Topology,
  type TopologyServer,
  type Zone,
} from '../../server/core/topology.ts';
import { type ClusterSpec, initialTopology, unitsUpTo } from '../plan/cluster.ts';
import type { FaultTarget } from '../plan/faults.ts';
import { citiesOf, cityOf } from '../world/topologies.ts';

/**
 * A cluster's servers, zones and cities by the role they play. Drills choose their victims by role,
 * so that they fit any cluster. Spare (nearly empty) units don't count towards who leads most. In a
 * small cluster, one zone or city has several roles.
 */
export interface ClusterRoles {
  readonly topology: Topology;
  readonly zones: readonly string[];
  readonly cities: readonly string[];
  /**
   * The server that leads the most units, as a fault target. With spare units: the leader of a busy
   * unit in the leading zone.
   */
  readonly server: FaultTarget;
  /** The zone that leads the most units. */
  readonly leading: string;
  /** Fraction of the non-spare units that the leading zone leads. */
  readonly leadingShare: number;
  /** The zone that leads the second most units. A tie goes to the leading zone's city. */
  readonly second: string;
  /** The zones that lead no unit, those outside the leading zone's city first. */
  readonly following: readonly string[];
  /** The city of the zone that leads the most units. */
  readonly mainCity: string;
  /**
   * The city of the zone that leads the fewest units outside `mainCity`; `mainCity` if it is alone.
   */
  readonly farCity: string;
  /**
   * Whether some unit of the leading zone can fail over only to servers in a remote city, which
   * have the long election timeout.
   */
  readonly failsOverFar: boolean;
}

/**
 * Works out the roles of a cluster's zones and cities while all units have their preferred leader.
 */
export function rolesOf(spec: ClusterSpec): ClusterRoles {
  const topology = initialTopology(spec);
  const siteOf = sitesOf(topology);
  const units = unitsUpTo(spec.units);
  const busy = units.slice(0, spec.units - (spec.spareUnits ?? 0));
  const ledBy = ({ name }: Zone, among = busy): number[] =>
    among.filter((unit) => siteOf(preferredLeader(topology, unit))?.zone === name);
  const byLed = (a: Zone, b: Zone): number => ledBy(b).length - ledBy(a).length;
  const leading = topology.zones.toSorted(byLed)[0]!;
  const isFar = ({ city }: Zone): number => Number(city !== leading.city);
  const ranked = topology.zones.toSorted((a, b) => byLed(a, b) || isFar(a) - isFar(b));
  const farFirst = ranked.toReversed().sort((a, b) => isFar(b) - isFar(a));
  const isLostOrRemote = (id: ServerId): boolean =>
    siteOf(id)!.zone === leading.name || isRemote(topology, id);
  return {
    topology,
    zones: topology.zones.map(({ name }) => name),
    cities: citiesOf(topology.zones),
    server: busy.length < units.length ? { leaderOf: ledBy(leading)[0]! } : { rank: 0 },
    leading: leading.name,
    leadingShare: ledBy(leading).length / busy.length,
    second: (ranked[1] ?? leading).name,
    following: farFirst.filter((zone) => ledBy(zone, units).length === 0).map(({ name }) => name),
    mainCity: leading.city,
    farCity: farFirst[0]!.city,
    failsOverFar:
      topology.zones.length > 1 &&
      ledBy(leading).some((unit) => votersOf(topology, unit).every(isLostOrRemote)),
  };
}

export function votersOf(topology: Topology, unit: number): readonly ServerId[] {
  return placementOf(topology, unit)?.servers ?? topology.servers.map(({ id }) => id);
}

/**
 * Returns the server in `city` that operators would promote after a disaster: one that holds all
 * units, or else the city's first.
 */
export function farServerOf(
  topology: Topology,
  city: string,
  servers: readonly TopologyServer[] = topology.servers,
): ServerId | undefined {
  const far = servers.filter(({ zone }) => cityOf(zone, topology.zones) === city);
  const units = unitsUpTo(topology.units);
  const full = far.find(({ id }) => units.every((unit) => holdersOf(topology, unit).includes(id)));
  return (full ?? far[0])?.id;
}

// Each `needs…` function returns what a cluster is missing for a drill, or null if nothing.

export function needsThreeZones({ zones }: ClusterRoles): string | null {
  return zones.length >= 3
    ? null
    : `it needs three zones, and there is only ${zones.join(' and ')}`;
}

export function needsTwoCities({ cities }: ClusterRoles): string | null {
  return cities.length > 1 ? null : `it needs a second city, and all zones are in ${cities[0]}`;
}

export function needsFollowingCity(roles: ClusterRoles): string | null {
  const { topology, farCity, following } = roles;
  const leads = topology.zones.some(
    ({ name, city }) => city === farCity && !following.includes(name),
  );
  return (
    needsTwoCities(roles) ??
    (leads ? `it needs a city that leads nothing, and ${farCity} leads` : null)
  );
}

export function needsMajorityInOneCity(roles: ClusterRoles): string | null {
  const { mainCity } = roles;
  const why = `units keep a majority without ${mainCity}; run city-loss`;
  return needsFarMinority(roles) ?? (survivesLossOf(roles, mainCity) ? why : null);
}

export function needsFarMinority(roles: ClusterRoles): string | null {
  const { farCity } = roles;
  const why = `${farCity} has the majority, so its loss stops all units; let it lead, with 'evenkeel zone set'`;
  return needsTwoCities(roles) ?? (survivesLossOf(roles, farCity) ? null : why);
}

/** Whether at least one unit keeps a quorum if `city` is lost. */
export function survivesLossOf(roles: ClusterRoles, city: string): boolean {
  return unitsLeftWithout(roles, city) > 0;
}

/** Returns the number of units that keep a quorum if `city` is lost. */
export function unitsLeftWithout({ topology }: ClusterRoles, city: string): number {
  const siteOf = sitesOf(topology);
  const isLeft = (id: ServerId): boolean => siteOf(id)!.city !== city;
  return unitsUpTo(topology.units).filter((unit) =>
    canCommit(votersOf(topology, unit), isLeft, siteOf, 'zone'),
  ).length;
}

export function needsThreeServers({ topology: { servers } }: ClusterRoles): string | null {
  return servers.length === 3 ? null : `it is made for three servers, not ${servers.length}`;
}
