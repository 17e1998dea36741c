import type { Survives, Topology } from '../../client/index.ts';
import {
  registryViewOf,
  type UnitPlacement,
  unitPlacements,
} from '../../tools/cluster/unit-placements.ts';
import { table } from '../../tools/terminal/show.ts';
import { type ArbiterReport, arbiterReport, arbiterText, arbiterWarnings } from './arbiter-text.ts';

/** A unit's servers and zones, and its part in the load, as commands show them. */
export interface UnitServers extends Pick<UnitPlacement, 'isSpare' | 'transferShare'> {
  /** Ids of the servers assigned to the unit, or null if it is on all servers. */
  readonly serverIds: readonly number[] | null;
  /** The zones to which the unit is restricted. Empty if any zone will do. */
  readonly zones: readonly string[];
  /** Ids of the servers that the unit will have after its move, or null if it is not moving. */
  readonly movingTo: readonly number[] | null;
}

/**
 * The placement of units on servers and the commit quorum rule, as `status` and `survive` show
 * them.
 */
export interface LayoutReport {
  readonly survives: Survives;
  /**
   * Number of units that already use the configured commit quorum rule (`survives`), which says
   * whether a commit needs 2 zones or 2 cities.
   */
  readonly unitsGoneOver: number;
  readonly arbiter: ArbiterReport | null;
  readonly keepers: readonly number[];
  readonly units: readonly (UnitServers & { readonly id: number })[];
  readonly warnings: readonly string[];
}

export function unitServersOf(placement: UnitPlacement): UnitServers {
  const { isPlaced, servers, zones, isMoving, goal, isSpare, transferShare } = placement;
  const movingTo = isMoving ? goal : null;
  return { serverIds: isPlaced ? servers : null, zones, movingTo, isSpare, transferShare };
}

/** Formats the sum of the units' shares of all transfers, as a percentage. */
export function shareText(units: readonly Pick<UnitPlacement, 'transferShare'>[]): string {
  return `${(100 * units.reduce((sum, unit) => sum + unit.transferShare, 0)).toFixed(1)}%`;
}

/** Returns the `status` line that names the spare units and their load, if the cluster has any. */
export function spareLines({ units }: LayoutReport): string[] {
  const spare = units.filter(({ isSpare }) => isSpare);
  if (spare.length === 0) return [];
  const ids = spare.map(({ id }) => id).join(', ');
  return [
    `spare units: ${ids}, with ${shareText(spare)} of the transfers since the servers started`,
  ];
}

export function layoutReport(views: readonly Topology[]): LayoutReport {
  const registry = registryViewOf(views);
  const { survives, keepers } = registry;
  const placed = unitPlacements(views);
  const arbiter = arbiterReport(views);
  return {
    survives,
    unitsGoneOver: placed.filter(({ latest }) => latest?.survives === survives).length,
    arbiter,
    keepers,
    units: placed.map((unit) => ({ id: unit.id, ...unitServersOf(unit) })),
    warnings: [
      ...(arbiter === null ? cityWarnings(registry, placed) : arbiterWarnings(arbiter)),
      ...replicaWarnings(views, placed),
    ],
  };
}

export function ruleText({ survives, unitsGoneOver, units, arbiter }: LayoutReport): string {
  const needs = survives === 'city' ? 'two cities' : 'two zones';
  return `survive ${survives}: a commit needs servers of ${needs}; ${unitsGoneOver} of ${units.length} units commit by this rule${arbiter === null ? '' : `\n${arbiterText(arbiter)}`}`;
}

/**
 * Returns the `status` lines on unit placement and the commit rule. There are none if every unit is
 * on all servers and the rule is the default, `survive zone`.
 */
export function layoutLines(report: LayoutReport): string[] {
  const { units, keepers, survives } = report;
  if (units.every(({ serverIds }) => serverIds === null))
    return survives === 'city' ? [ruleText(report)] : [];
  const rows = units.map(({ id, serverIds, zones, movingTo }) => [
    `${id}`,
    serverIds?.join(' ') ?? 'all',
    zones.join(','),
    movingTo?.join(' ') ?? '',
  ]);
  return [
    '',
    table([['unit', 'servers', 'limited to', 'moving to'], ...rows]),
    `keepers (full replicas): ${keepers.map((id) => `server ${id}`).join(' and ') || 'none'}`,
    ruleText(report),
  ];
}

function cityWarnings(registry: Topology, placed: readonly UnitPlacement[]): string[] {
  if (registry.survives !== 'city') return [];
  const cityOf = (id: number) => {
    const zone = registry.servers.find((server) => server.id === id)?.zone;
    return registry.zones.find(({ name }) => name === zone)?.city;
  };
  const citiesOf = (ids: readonly number[]) => [...new Set(ids.flatMap((id) => cityOf(id) ?? []))];
  const cities = citiesOf(registry.servers.map(({ id }) => id));
  if (cities.length < 3)
    return [
      `the servers are only in ${cities.join(' and ')}: the loss of one city may stop the bank until operators decide; add a third city, or an arbiter with 'evenkeel survive city --arbiter'`,
    ];
  const narrow = placed.filter(({ goal }) => citiesOf(goal).length < 3).map(({ id }) => id);
  if (narrow.length === 0) return [];
  return [
    `unit ${narrow.join(', ')}: the replicas are in only two cities, so the loss of one city may stop these units; see 'evenkeel unit place' and 'evenkeel unit balance'`,
  ];
}

/**
 * Returns a warning that names the units with fewer live replicas than the replication factor, or
 * none. Only units that are assigned to specific servers are checked. A replica is live if its
 * server is a cluster member and has responded.
 */
function replicaWarnings(views: readonly Topology[], placed: readonly UnitPlacement[]): string[] {
  const { copies, servers: members } = registryViewOf(views);
  const isLive = (id: number) =>
    members.some((member) => member.id === id) && views.some(({ serverId }) => serverId === id);
  const few = placed.filter(
    ({ isPlaced, servers }) => isPlaced && servers.filter(isLive).length < copies,
  );
  if (few.length === 0) return [];
  return [
    `unit ${few.map(({ id }) => id).join(', ')}: fewer than ${copies} replicas answer; bring the servers back, or add new servers and remove the lost servers`,
  ];
}
