import { z } from 'zod';
import { SERVER_ID_MAX } from '../../consensus/types.ts';
import { KEEPERS_MAX, SERVERS_MAX, ZONES_MAX } from '../../server/core/limits.ts';
import { decide } from '../../server/core/placement/decide.ts';
import { isLayoutRefusal, type LayoutDecision } from '../../server/core/placement/decision.ts';
import { Planner } from '../../server/core/placement/planner.ts';
import type { LayoutChange } from '../../server/core/placement/request.ts';
import { revised } from '../../server/core/placement/revision.ts';
import { REPLICAS_BY_DEFAULT, sitesOf, type Topology } from '../../server/core/topology.ts';
import { BUCKET_URL } from '../world/bucket.ts';
import { presetOptions, type TopologySpec } from '../world/topologies.ts';
import { CITY, NEW_ZONE, WEIGHT } from './faults.ts';
import type { RunPlan } from './plan.ts';

/** The fields of a run's plan that describe the cluster. */
export type ClusterSpec = Pick<
  RunPlan,
  'topology' | 'weights' | 'copies' | 'units' | 'spareUnits' | 'survives' | 'arbiter'
>;

const ID = z.int().min(1).max(SERVER_ID_MAX);
const ZONE = z.string();
const MS = z.int().min(1).max(600_000);
const RANGE = z.strictObject({ min: MS, max: MS });
const DELAY = z.number().min(0).max(120_000);
const ROUND_TRIP = z.strictObject({
  zones: z.tuple([ZONE, ZONE]),
  ms: DELAY,
  jitterMs: DELAY.optional(),
});
const PLACEMENT = z.strictObject({
  unit: z.int().min(1),
  servers: z.array(ID).min(3).max(5),
  zones: z.array(ZONE).optional(),
});

/** Schema of a custom topology, which a plan may have instead of a built-in one's name. */
export const TOPOLOGY_SPEC = z.strictObject({
  zones: z.array(z.strictObject({ name: NEW_ZONE, city: CITY, ...WEIGHT })).max(ZONES_MAX),
  servers: z.array(z.strictObject({ id: ID, zone: ZONE })).max(SERVERS_MAX),
  roundTrips: z.array(ROUND_TRIP).optional(),
  consensus: z
    .strictObject({
      tickMs: MS,
      heartbeatMs: MS,
      voteRefusalMs: MS,
      stallMs: MS,
      shrinkAfterMs: MS,
      candidacyCityMs: RANGE,
      candidacyRemoteMs: RANGE,
    })
    .optional(),
  layout: z
    .strictObject({ keepers: z.array(ID).max(KEEPERS_MAX), placements: z.array(PLACEMENT) })
    .optional(),
});

/**
 * Returns a plan's zones and servers, expanding the name of a built-in topology. If the result has
 * no `copies` (replicas per unit), all units are on all servers.
 */
export function clusterOf({
  topology,
  weights = '1:1:0',
  copies,
}: Pick<ClusterSpec, 'topology' | 'weights' | 'copies'>): TopologySpec & {
  readonly copies?: number;
} {
  if (typeof topology === 'string') return presetOptions(topology, weights, copies);
  return { ...topology, copies: copies ?? REPLICAS_BY_DEFAULT };
}

/** Returns the number of servers in each zone, as in `2-2-1`. */
export function topologyText(spec: ClusterSpec): string {
  const { zones, servers } = clusterOf(spec);
  return zones.map(({ name }) => servers.filter(({ zone }) => zone === name).length).join('-');
}

/**
 * Returns the topology when the load starts, with the units placed by the production placement
 * code.
 */
export function initialTopology(spec: ClusterSpec): Topology {
  const { zones, servers, copies = servers.length, layout } = clusterOf(spec);
  let topology: Topology = {
    zones,
    servers,
    copies,
    ledgers: [],
    units: spec.units,
    spareUnits: spec.spareUnits ?? 0,
  };
  if (layout === undefined && copies < servers.length) {
    const spread = decided(topology, { change: 'balance' });
    if (!isLayoutRefusal(spread)) topology = revised(topology, spread);
  } else if (hasLayout(layout)) topology = revised(topology, layout);
  if (spec.survives === undefined) return topology;
  topology = revised(topology, { survives: spec.survives });
  const planner = new Planner(topology, sitesOf(topology), () => true);
  const placements = topology.layout!.placements.map((one) => ({
    ...one,
    servers: planner.repaired(one.unit),
  }));
  return revised(topology, { placements });
}

/**
 * Returns the topology without its explicit assignment of units to servers, so that units go where
 * a new cluster would put them.
 */
export function unplaced(topology: ClusterSpec['topology']): ClusterSpec['topology'] {
  if (typeof topology === 'string') return topology;
  const { layout: _, ...others } = topology;
  return others;
}

/**
 * Whether the layout assigns anything explicitly: a server that holds all units (full replica), or
 * the servers of any unit.
 */
export function hasLayout(
  layout: TopologySpec['layout'],
): layout is NonNullable<TopologySpec['layout']> {
  return layout !== undefined && layout.keepers.length + layout.placements.length > 0;
}

/**
 * Returns why the cluster would refuse the plan's rule that commits need two cities, or its
 * external tie-breaker (arbiter). Null if it would accept them.
 */
export function ruleProblem({ survives, arbiter, ...spec }: ClusterSpec): string | null {
  if (survives === undefined) return null;
  const change = { change: 'survive', survives, ...(arbiter && { arbiter: BUCKET_URL }) } as const;
  const decision = decided(initialTopology(spec), change);
  return isLayoutRefusal(decision) ? decision.message : null;
}

/**
 * Returns what the production code decides on a change to the placement of replicas or to the
 * quorum rule, assuming that all servers are healthy.
 */
function decided(topology: Topology, change: LayoutChange): LayoutDecision {
  const isHealthy = (): boolean => true;
  return decide(
    { topology, siteOf: sitesOf(topology), isHeard: isHealthy, isAvailable: isHealthy },
    change,
  );
}

/**
 * Checks the cross-references of a topology whose fields are well-formed. Returns the problems,
 * each prefixed with its path in the plan.
 */
export function clusterProblems(
  { zones, servers, roundTrips = [], layout }: TopologySpec,
  units: number,
): string[] {
  const names = zones.map(({ name }) => name);
  const ids = servers.map(({ id }) => id);
  const { keepers = [], placements = [] } = layout ?? {};
  const problems: string[] = [];
  const check = <T extends string | number>(
    path: string,
    values: readonly T[],
    known: readonly T[],
  ): void => {
    for (const [i, value] of values.entries()) {
      if (!known.includes(value))
        problems.push(`${path}: no ${JSON.stringify(value)}; there are ${known.join(', ')}`);
      else if (values.indexOf(value) < i) problems.push(`${path}: name ${value} only once`);
    }
  };
  check('zones', names, names);
  check('servers', ids, ids);
  check('layout.keepers', keepers, ids);
  check(
    'layout.placements',
    placements.map(({ unit }) => unit),
    unitsUpTo(units),
  );
  for (const [i, { zone }] of servers.entries()) check(`servers[${i}].zone`, [zone], names);
  for (const [i, trip] of roundTrips.entries()) check(`roundTrips[${i}].zones`, trip.zones, names);
  for (const [i, placement] of placements.entries()) {
    check(`layout.placements[${i}].servers`, placement.servers, ids);
    check(`layout.placements[${i}].zones`, placement.zones ?? [], names);
  }
  for (const name of names.filter((one) => servers.every(({ zone }) => zone !== one)))
    problems.push(`zones: give ${name} a server, or leave it out`);
  if (zones.every(({ leaderWeight }) => leaderWeight === 0))
    problems.push('zones: give at least one zone a leaderWeight above 0');
  return problems.map((problem) => `topology.${problem}`);
}

/** Returns the unit numbers from 1 to `units`. */
export function unitsUpTo(units: number): number[] {
  return Array.from({ length: units }, (_, i) => i + 1);
}
