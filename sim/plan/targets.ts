import type { ServerId } from '../../consensus/types.ts';
import { preferredLeader, type Topology } from '../../server/core/topology.ts';
import { ALL_ZONES, citiesOf, cityOf } from '../world/topologies.ts';
import { type ClusterSpec, clusterOf, unitsUpTo } from './cluster.ts';
import type { AdminOp, FaultTarget, LinkTarget } from './faults.ts';
import type { RunPlan } from './plan.ts';

export interface ServerLink {
  readonly from: ServerId;
  readonly to: ServerId;
}

/**
 * The servers of a cluster and who leads what, from which fault targets are resolved. Both
 * simulated and real clusters provide it.
 */
export interface TargetCluster {
  readonly topology: Pick<Topology, 'zones'>;
  readonly hosts: readonly {
    readonly id: ServerId;
    readonly zone: string;
    /** The Raft groups of the server's process, or null if it isn't running. */
    readonly server: {
      readonly registry: Led;
      readonly units: readonly ({ readonly unit: number } & Led)[];
    } | null;
  }[];
}

interface Led {
  readonly group: { readonly serving: boolean };
}

/**
 * Returns the ids of the servers that a fault target currently means, in ascending order. The list
 * is empty for the leader of a unit that has none.
 */
export function serversOf(view: TargetCluster, target: FaultTarget): ServerId[] {
  if ('server' in target) return [target.server];
  if ('zone' in target) return idsWhere(view, (zone) => zone === target.zone);
  if ('city' in target)
    return idsWhere(view, (zone) => cityOf(zone, view.topology.zones) === target.city);
  if ('leaderOf' in target) {
    const leader = view.hosts.find(({ server }) => leads(server, target.leaderOf));
    return leader === undefined ? [] : [leader.id];
  }
  const led = view.hosts.map(({ id, server }) => ({
    id,
    count: server?.units.filter(({ group }) => group.serving).length ?? 0,
  }));
  const ranked = led.toSorted((a, b) => b.count - a.count || a.id - b.id);
  const found = ranked[target.rank];
  return found === undefined ? [] : [found.id];
}

/**
 * Returns the directed links that a network fault currently affects. Links within `from` are left
 * out, so that a zone can be partitioned from the rest of its city.
 */
export function faultLinks(view: TargetCluster, { from, to, oneWay }: LinkTarget): ServerLink[] {
  const senders = serversOf(view, from);
  const receivers = serversOf(view, to).filter((id) => !senders.includes(id));
  const forth = senders.flatMap((a) => receivers.map((b) => ({ from: a, to: b })));
  if (oneWay === true) return forth;
  return [...forth, ...forth.map((link) => ({ from: link.to, to: link.from }))];
}

/** Returns the units that any of the servers leads, in ascending order. */
export function unitsLedBy(view: TargetCluster, servers: readonly ServerId[]): number[] {
  const units = view.hosts
    .filter(({ id }) => servers.includes(id))
    .flatMap(({ server }) => server?.units ?? [])
    .filter(({ group }) => group.serving)
    .map(({ unit }) => unit);
  return [...new Set(units)].sort((a, b) => a - b);
}

/**
 * Returns the view of a cluster in which all servers run and every unit has its preferred leader.
 */
export function viewAtRest(topology: Topology): TargetCluster {
  const hosts = topology.servers.map(({ id, zone }) => {
    const led = (unit: number) => ({
      unit,
      group: { serving: preferredLeader(topology, unit) === id },
    });
    return { id, zone, server: { registry: led(0), units: unitsUpTo(topology.units).map(led) } };
  });
  return { topology, hosts };
}

/** Returns why the cluster has no such fault target, or null if it has. */
export function targetProblem(target: FaultTarget, spec: ClusterSpec): string | null {
  const { zones, servers } = clusterOf(spec);
  const ids = servers.map(({ id }) => id);
  if ('server' in target)
    return ids.includes(target.server)
      ? null
      : `no server ${target.server}; there are ${ids.join(', ')}`;
  if ('zone' in target) return zoneProblem(target.zone, zones);
  if ('city' in target) {
    const cities = citiesOf(zones);
    return cities.includes(target.city)
      ? null
      : `no city ${JSON.stringify(target.city)}; there are ${cities.join(', ')}`;
  }
  if ('leaderOf' in target) return unitProblem(target.leaderOf, spec);
  return target.rank < servers.length
    ? null
    : `no rank ${target.rank}; there are ${servers.length} servers, and ranks start at 0`;
}

export function directionProblem(direction: LinkTarget, spec: ClusterSpec): string | null {
  const { from, to } = direction;
  const problem = targetProblem(from, spec) ?? targetProblem(to, spec);
  // Who leads is known only during the run.
  if (problem !== null || [from, to].some((end) => 'rank' in end || 'leaderOf' in end))
    return problem;
  const topology = clusterOf(spec);
  const hosts = topology.servers.map((place) => ({ ...place, server: null }));
  return faultLinks({ topology, hosts }, direction).length > 0
    ? null
    : '"from" and "to" are the same servers, so there is no link between them';
}

/**
 * Returns which server, zone or unit of an administrative command is unknown, or null. Zones that
 * the plan adds count as known. Whether the command can succeed is left to the cluster.
 */
export function adminOpProblem(op: AdminOp, plan: RunPlan): string | null {
  if ('server' in op) return targetProblem({ server: op.server }, plan);
  const { topology, faults } = plan;
  if (op.kind === 'add zone' && op.city === undefined && typeof topology !== 'string')
    return 'name the "city" of the new zone';
  const added = faults.flatMap(({ what }) =>
    what.kind === 'add zone' && what.city ? [{ name: what.zone, city: what.city }] : [],
  );
  const known = [...(typeof topology === 'string' ? ALL_ZONES : topology.zones), ...added];
  const zones = 'zone' in op ? [op.zone] : 'zones' in op ? op.zones : [];
  const problem = zones.map((zone) => zoneProblem(zone, known)).find((one) => one !== null);
  return problem ?? ('unit' in op ? unitProblem(op.unit ?? 0, plan) : null);
}

function unitProblem(unit: number, { units }: ClusterSpec): string | null {
  return unit <= units ? null : `no unit ${unit}; there are ${units}`;
}

export function zoneProblem(zone: string, zones: typeof ALL_ZONES): string | null {
  const names = zones.map(({ name }) => name);
  return names.includes(zone)
    ? null
    : `no zone ${JSON.stringify(zone)}; there are ${names.join(', ')}`;
}

function leads(server: TargetCluster['hosts'][number]['server'], unit: number): boolean {
  if (server === null) return false;
  const led = unit === 0 ? server.registry : server.units.find((held) => held.unit === unit);
  return led?.group.serving === true;
}

function idsWhere(view: TargetCluster, isIn: (zone: string) => boolean): ServerId[] {
  return view.hosts.filter(({ zone }) => isIn(zone)).map(({ id }) => id);
}
