import {
  type Layout,
  REPLICAS_BY_DEFAULT,
  type TopologyServer,
  type Zone,
} from '../../server/core/topology.ts';

/**
 * A built-in topology, named by its servers per zone in the order hz1, hz2, sh1, sh2, sz1. In
 * `2-2-1`, servers 1 and 2 are in hz1, 3 and 4 in hz2, and 5 in sh1.
 */
export type TopologyName = '1-1-1' | '2-2-1' | '3-3-3' | typeof FIVE_ZONES;
/** The topology with 5 zones in 3 cities, and one server in each zone. */
export const FIVE_ZONES = '1-1-1-1-1';
/** Leader weights of the zones hz1, hz2 and sh1. A zone of weight 0 leads only if it has to. */
export type WeightsName = '1:1:0' | '1:1:1';

/**
 * A cluster's zones, servers and timing, spelled out. A plan may have it instead of a built-in
 * topology's name.
 */
export interface TopologySpec {
  readonly zones: readonly Zone[];
  readonly servers: readonly Pick<TopologyServer, 'id' | 'zone'>[];
  /**
   * Round-trip times between zones. The default is 1 ms within a city, and 16 ms between cities.
   */
  readonly roundTrips?: readonly RoundTrip[];
  /** Raft's timeouts, as in a server's configuration. */
  readonly consensus?: Readonly<typeof DEFAULT_TIMEOUTS>;
  /**
   * Full replicas and placements of units. If unset, units go where a new cluster would put them.
   */
  readonly layout?: Pick<Layout, 'keepers' | 'placements'>;
}

export const DEFAULT_TIMEOUTS = {
  tickMs: 5,
  heartbeatMs: 50,
  voteRefusalMs: 300,
  stallMs: 300,
  shrinkAfterMs: 60_000,
  candidacyCityMs: { min: 320, max: 400 },
  candidacyRemoteMs: { min: 1_000, max: 1_300 },
};

export interface RoundTrip {
  readonly zones: readonly [string, string];
  readonly ms: number;
  /** Maximum random extra latency in each direction. */
  readonly jitterMs?: number;
}

export type LeaderWeights = readonly [hz1: number, hz2: number, sh1: number];

export const TOPOLOGIES: Readonly<Record<TopologyName, readonly TopologyServer[]>> = {
  '1-1-1': [
    { id: 1, zone: 'hz1' },
    { id: 2, zone: 'hz2' },
    { id: 3, zone: 'sh1' },
  ],
  '2-2-1': [
    { id: 1, zone: 'hz1' },
    { id: 2, zone: 'hz1' },
    { id: 3, zone: 'hz2' },
    { id: 4, zone: 'hz2' },
    { id: 5, zone: 'sh1' },
  ],
  '3-3-3': ['hz1', 'hz2', 'sh1'].flatMap((zone, i) =>
    [1, 2, 3].map((n) => ({ id: 3 * i + n, zone })),
  ),
  [FIVE_ZONES]: ['hz1', 'hz2', 'sh1', 'sh2', 'sz1'].map((zone, i) => ({ id: i + 1, zone })),
};

export const WEIGHTS: Readonly<Record<WeightsName, LeaderWeights>> = {
  '1:1:0': [1, 1, 0],
  '1:1:1': [1, 1, 1],
};

/** The 3 default zones: two in one city, and one in a distant city. */
export const ZONES: readonly Pick<Zone, 'name' | 'city'>[] = [
  { name: 'hz1', city: 'hz' },
  { name: 'hz2', city: 'hz' },
  { name: 'sh1', city: 'sh' },
];

/** All zones that a built-in topology may have or add later. Clients are in the first 3. */
export const ALL_ZONES: typeof ZONES = [
  ...ZONES,
  { name: 'sh2', city: 'sh' },
  { name: 'sz1', city: 'sz' },
  { name: 'sz2', city: 'sz' },
];

export function cityOf(zone: string, zones = ALL_ZONES): string | undefined {
  return zones.find(({ name }) => name === zone)?.city;
}

export function citiesOf(zones: typeof ZONES): string[] {
  return [...new Set(zones.map(({ city }) => city))];
}

/**
 * Returns the round trip between two zones: the last matching entry of `trips`, or else an assumed
 * 1 ms within a city and 16 ms between cities.
 */
export function roundTripOf(
  trips: readonly RoundTrip[] | undefined,
  a: Zone,
  b: Zone,
): Omit<RoundTrip, 'zones'> & { readonly isAssumed: boolean } {
  const given = trips?.findLast(
    ({ zones }) => a.name !== b.name && zones.includes(a.name) && zones.includes(b.name),
  );
  return { ms: a.city === b.city ? 1 : 16, ...given, isAssumed: given === undefined };
}

export function pairsOfZones<T>(zones: readonly T[]): [T, T][] {
  return zones.flatMap((a, i) => zones.slice(i + 1).map((b): [T, T] => [a, b]));
}

/** Returns the zones in which a built-in topology has servers. */
function zonesOf(topology: TopologyName): typeof ZONES {
  return ALL_ZONES.filter(({ name }) => TOPOLOGIES[topology].some(({ zone }) => zone === name));
}

/**
 * Whether a built-in topology starts with each unit on only some of its servers. In 1-1-1 and
 * 2-2-1, all units are on all servers until an operator places them.
 */
export function placesUnits(topology: TopologyName | TopologySpec): boolean {
  return topology === '3-3-3' || topology === FIVE_ZONES;
}

/**
 * Returns the servers, zones and replica count for creating a `World` of a built-in topology. Zones
 * beyond the third lead nothing.
 */
export function presetOptions(
  topology: TopologyName,
  weights: WeightsName,
  copies = REPLICAS_BY_DEFAULT,
) {
  return {
    servers: TOPOLOGIES[topology],
    zones: zonesOf(topology).map((zone, i) => ({
      ...zone,
      leaderWeight: WEIGHTS[weights][i] ?? 0,
    })),
    ...(placesUnits(topology) && { copies }),
  };
}

/**
 * Returns the servers, zones and replica count for creating a `World` with any numbers of servers
 * per zone. The first 2 zones lead.
 */
export function sizedOptions(serversPerZone: readonly number[]): ReturnType<typeof presetOptions> {
  const name = serversPerZone.join('-');
  if (Object.hasOwn(TOPOLOGIES, name)) return presetOptions(name as TopologyName, '1:1:0');
  const zones = serversPerZone.map((_, i) => ({ ...ALL_ZONES[i]!, leaderWeight: Number(i < 2) }));
  const places = zones.flatMap((zone, i) => Array<string>(serversPerZone[i]!).fill(zone.name));
  const servers = places.map((zone, i) => ({ id: i + 1, zone }));
  return { servers, zones, copies: REPLICAS_BY_DEFAULT };
}
