import type { ServerId } from '../../consensus/types.ts';
import { canCommit } from '../../server/core/placement/risk.ts';
import {
  holdersOf,
  isRemote,
  placementOf,
  preferredLeader,
  type ServerPlace,
  sitesOf,
  type Topology,
  type Zone,
} from '../../server/core/topology.ts';
import { restingOf, type Stage, unitsUpTo } from '../plan/cluster.ts';
import type { Target } from '../plan/faults.ts';
import { citiesOf, cityOf } from '../world/topologies.ts';

/**
 * Drills name their victims by these roles, so that they fit any cluster. Spare units don't count
 * for who leads most. Where a cluster is too small, one zone or city has several roles.
 */
export interface Roles {
  readonly topology: Topology;
  readonly zones: readonly string[];
  readonly cities: readonly string[];
  /** The server that leads most. */
  readonly server: Target;
  /** The zone that leads most, and its share of the units. */
  readonly leading: string;
  readonly leadingShare: number;
  /** Of the other zones this one leads most, or else is nearest. */
  readonly second: string;
  /** These zones lead no unit. The farthest comes first. */
  readonly following: readonly string[];
  /** The city of the leading zone, and the other one that leads least. */
  readonly mainCity: string;
  readonly farCity: string;
  /** Only servers with the long election timeout can replace some leader of the leading zone. */
  readonly failsOverFar: boolean;
}

export function rolesOf(stage: Stage): Roles {
  const topology = restingOf(stage);
  const siteOf = sitesOf(topology);
  const units = unitsUpTo(stage.units);
  const busy = units.slice(0, stage.units - (stage.spareUnits ?? 0));
  const ledBy = ({ name }: Zone, among = busy): number[] =>
    among.filter((unit) => siteOf(preferredLeader(topology, unit))?.zone === name);
  const byLed = (a: Zone, b: Zone): number => ledBy(b).length - ledBy(a).length;
  const leading = topology.zones.toSorted(byLed)[0]!;
  const isFar = ({ city }: Zone): number => Number(city !== leading.city);
  const ranked = topology.zones.toSorted((a, b) => byLed(a, b) || isFar(a) - isFar(b));
  const farFirst = ranked.toReversed().sort((a, b) => isFar(b) - isFar(a));
  const isNoNearHeir = (id: ServerId): boolean =>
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
      ledBy(leading).some((unit) => votersOf(topology, unit).every(isNoNearHeir)),
  };
}

export function votersOf(topology: Topology, unit: number): readonly ServerId[] {
  return placementOf(topology, unit)?.servers ?? topology.servers.map(({ id }) => id);
}

/** Operators would promote a server of the far city that holds all units, if there is one. */
export function farServerOf(
  topology: Topology,
  city: string,
  servers: readonly ServerPlace[] = topology.servers,
): ServerId | undefined {
  const far = servers.filter(({ zone }) => cityOf(zone, topology.zones) === city);
  const units = unitsUpTo(topology.units);
  const full = far.find(({ id }) => units.every((unit) => holdersOf(topology, unit).includes(id)));
  return (full ?? far[0])?.id;
}

// Each of these says what a cluster lacks for a drill, or null.

export function needsThreeZones({ zones }: Roles): string | null {
  return zones.length >= 3
    ? null
    : `it needs three zones, and there is only ${zones.join(' and ')}`;
}

export function needsTwoCities({ cities }: Roles): string | null {
  return cities.length > 1 ? null : `it needs a second city, and all zones are in ${cities[0]}`;
}

export function needsFollowingCity(roles: Roles): string | null {
  const { topology, farCity, following } = roles;
  const leads = topology.zones.some(
    ({ name, city }) => city === farCity && !following.includes(name),
  );
  return (
    needsTwoCities(roles) ??
    (leads ? `it needs a city that leads nothing, and ${farCity} leads` : null)
  );
}

export function needsMajorityInOneCity(roles: Roles): string | null {
  const { mainCity } = roles;
  const why = `units keep a majority without ${mainCity}; run city-loss`;
  return needsFarMinority(roles) ?? (goesOnWithout(roles, mainCity) ? why : null);
}

export function needsFarMinority(roles: Roles): string | null {
  const { farCity } = roles;
  const why = `${farCity} has the majority, so its loss stops all units; let it lead, with 'evenkeel zone set'`;
  return needsTwoCities(roles) ?? (goesOnWithout(roles, farCity) ? null : why);
}

export function goesOnWithout(roles: Roles, city: string): boolean {
  return unitsLeftWithout(roles, city) > 0;
}

/** Counts the units that keep a majority. */
export function unitsLeftWithout({ topology }: Roles, city: string): number {
  const siteOf = sitesOf(topology);
  const isLeft = (id: ServerId): boolean => siteOf(id)!.city !== city;
  return unitsUpTo(topology.units).filter((unit) =>
    canCommit(votersOf(topology, unit), isLeft, siteOf, 'zone'),
  ).length;
}

export function needsThreeServers({ topology: { servers } }: Roles): string | null {
  return servers.length === 3 ? null : `it is made for three servers, not ${servers.length}`;
}
