import { type Command, Option } from 'commander';
import type { Topology } from '../../client/index.ts';
import { zoneRoundTrips } from '../../server/console/wire/protection.ts';
import { spareUnitsAmong, type Zone } from '../../server/core/topology.ts';
import { loadConfig } from '../../server/system/config/config.ts';
import { linkOf } from '../../server/system/net/emulation.ts';
import type { ClusterSpec } from '../../sim/plan/cluster.ts';
import { pairsOfZones, type RoundTrip, type TopologySpec } from '../../sim/world/topologies.ts';
import { registryViewOf, unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { MisuseError, misuseOnError } from '../../tools/terminal/exit.ts';
import { withServers } from '../cluster/connect.ts';
import { getViews } from '../cluster/query-servers.ts';
import type { ServersFlags } from '../cluster/servers-flags.ts';

export interface ClusterFlags extends ServersFlags {
  readonly config?: string;
  readonly running?: true;
  readonly roundTrip?: readonly string[];
}

/** The user's cluster as a drill models it: zones, servers, round trips, timeouts and units. */
export interface UserCluster extends ClusterSpec {
  readonly topology: TopologySpec;
}

export function addClusterFlags(command: Command): Command {
  const config = new Option(
    '--config <file>',
    "take the layout and the timeouts from this server's configuration",
  );
  command
    .addOption(config.conflicts(['running', 'servers']))
    .option(
      '--running',
      'take the layout and the timeouts from the running cluster, which is not changed; --servers implies it',
    )
    .option(
      '--round-trip <a:b=time>',
      'the round-trip time between two of your zones or cities, such as paris:milan=18ms; repeatable',
      (text: string, others: string[] | undefined) => [...(others ?? []), text],
    );
  return withServers(command);
}

/**
 * Reads the user's cluster from a configuration file or from its running servers. Returns null if
 * the flags name no cluster.
 */
export async function userClusterOf(flags: ClusterFlags): Promise<UserCluster | null> {
  const { config, running, servers, roundTrip = [] } = flags;
  if (config === undefined && !running && servers === undefined) {
    if (roundTrip.length > 0) throw new MisuseError('--round-trip needs --config or --running');
    return null;
  }
  const custom =
    config === undefined ? clusterOfViews(await getViews(flags)) : clusterOfFile(config);
  const { zones, roundTrips = [] } = custom.topology;
  const given = roundTrip.flatMap((text) => parseRoundTrip(text, zones));
  return { ...custom, topology: { ...custom.topology, roundTrips: [...roundTrips, ...given] } };
}

function clusterOfFile(file: string): UserCluster {
  // Pass no environment: this shell's is not the server's.
  const config = misuseOnError('--config', () => loadConfig(file, {}, {}));
  const { units, spareUnits, copies, consensus, links } = config;
  const base = zonesAndServers(config);
  const roundTrips = pairsOfZones(base.zones).flatMap(([a, b]): RoundTrip[] => {
    const [from, to] = [a, b].map(({ name }) => base.servers.find(({ zone }) => zone === name)!);
    const { delayMs, jitterMs } = linkOf(links, from!, to!);
    const ms = delayMs + linkOf(links, to!, from!).delayMs;
    return ms > 0 ? [{ zones: [a.name, b.name], ms, ...(jitterMs > 0 && { jitterMs }) }] : [];
  });
  return { topology: { ...base, roundTrips, consensus }, units, spareUnits, copies };
}

/**
 * Builds a model of a running cluster for simulation, from the topologies that its servers report.
 * Temporary states are ignored: a unit whose replicas are moving is modelled on its target servers,
 * and a zone that is drained for maintenance as in service.
 */
export function clusterOfViews(views: readonly Topology[]): UserCluster {
  const view = registryViewOf(views);
  const base = zonesAndServers(view);
  const roundTrips = zoneRoundTrips(
    base.servers,
    views.map(({ serverId, timing }) => ({ serverId, roundTrips: timing?.roundTrips })),
  );
  const placements = unitPlacements(views)
    .filter(({ isPlaced }) => isPlaced)
    .map(({ id, goal, zones }) => ({
      unit: id,
      servers: goal,
      ...(zones.length > 0 && { zones }),
    }));
  const layout = { keepers: view.keepers, placements };
  const timing = views.find((one) => one.timing !== undefined)?.timing;
  return {
    topology: { ...base, roundTrips, ...(timing && { consensus: timeoutsOf(timing) }), layout },
    units: view.units.length,
    spareUnits: spareUnitsAmong(view.units.map(({ slotCount }) => slotCount)),
    copies: view.copies === 5 ? 5 : 3,
    ...(view.survives === 'city' && { survives: 'city' }),
    ...(view.arbiter && { arbiter: true }),
  };
}

function timeoutsOf(
  timing: NonNullable<Topology['timing']>,
): NonNullable<TopologySpec['consensus']> {
  const { roundTrips: _, cityMinMs, cityMaxMs, remoteMinMs, remoteMaxMs, ...others } = timing;
  return {
    ...others,
    candidacyCityMs: { min: cityMinMs, max: cityMaxMs },
    candidacyRemoteMs: { min: remoteMinMs, max: remoteMaxMs },
  };
}

/** Returns the zones and servers for a plan, without addresses and without empty zones. */
function zonesAndServers({
  zones,
  servers,
}: Pick<TopologySpec, 'zones' | 'servers'>): TopologySpec {
  return {
    zones: zones
      .filter(({ name }) => servers.some(({ zone }) => zone === name))
      .map(({ name, city, leaderWeight }) => ({ name, city, leaderWeight })),
    servers: servers.map(({ id, zone }) => ({ id, zone })),
  };
}

function parseRoundTrip(text: string, zones: readonly Zone[]): RoundTrip[] {
  const [, from, to, ms] = /^(.+):(.+)=(\d+(?:\.\d+)?)ms$/.exec(text) ?? [];
  const isAt = ({ name, city }: Zone, place?: string): boolean => name === place || city === place;
  const trips = pairsOfZones(zones)
    .filter(([a, b]) => (isAt(a, from) && isAt(b, to)) || (isAt(a, to) && isAt(b, from)))
    .map(([a, b]): RoundTrip => ({ zones: [a.name, b.name], ms: Number(ms) }));
  if (trips.length > 0) return trips;
  const known = zones.map(({ name, city }) => `${name} in ${city}`).join(', ');
  throw new MisuseError(
    `--round-trip takes two zones or cities and a time, as in A:B=18ms, got '${text}'; there are ${known}`,
  );
}
