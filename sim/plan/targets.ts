import type { ServerId } from '../../consensus/types.ts';
import { preferredLeader, type Topology } from '../../server/core/topology.ts';
import { ALL_ZONES, citiesOf, cityOf } from '../world/topologies.ts';
import { clusterOf, type Stage, unitsUpTo } from './cluster.ts';
import type { Direction, Order, Target } from './faults.ts';
import type { Plan } from './plan.ts';

export interface Link {
  readonly from: ServerId;
  readonly to: ServerId;
}

/** A target is looked up in a simulated world, or in what is known of real processes. */
export interface Standing {
  readonly topology: Pick<Topology, 'zones'>;
  readonly hosts: readonly {
    readonly id: ServerId;
    readonly zone: string;
    /** Null means that the server has no process. */
    readonly server: {
      readonly registry: Led;
      readonly units: readonly ({ readonly unit: number } & Led)[];
    } | null;
  }[];
}

interface Led {
  readonly group: { readonly serving: boolean };
}

/** A target means these servers at this moment, ascending. There are none where nobody leads. */
export function serversOf(world: Standing, target: Target): ServerId[] {
  if ('server' in target) return [target.server];
  if ('zone' in target) return idsWhere(world, (zone) => zone === target.zone);
  if ('city' in target)
    return idsWhere(world, (zone) => cityOf(zone, world.topology.zones) === target.city);
  if ('leaderOf' in target) {
    const leader = world.hosts.find(({ server }) => leads(server, target.leaderOf));
    return leader === undefined ? [] : [leader.id];
  }
  const led = world.hosts.map(({ id, server }) => ({
    id,
    count: server?.units.filter(({ group }) => group.serving).length ?? 0,
  }));
  const ranked = led.toSorted((a, b) => b.count - a.count || a.id - b.id);
  const found = ranked[target.rank];
  return found === undefined ? [] : [found.id];
}

/** A direction leaves out links within `from`, so that a zone can be cut from its city. */
export function linksOf(world: Standing, { from, to, oneWay }: Direction): Link[] {
  const senders = serversOf(world, from);
  const receivers = serversOf(world, to).filter((id) => !senders.includes(id));
  const forth = senders.flatMap((a) => receivers.map((b) => ({ from: a, to: b })));
  if (oneWay === true) return forth;
  return [...forth, ...forth.map((link) => ({ from: link.to, to: link.from }))];
}

/** Units ascend. */
export function unitsLedBy(world: Standing, servers: readonly ServerId[]): number[] {
  const units = world.hosts
    .filter(({ id }) => servers.includes(id))
    .flatMap(({ server }) => server?.units ?? [])
    .filter(({ group }) => group.serving)
    .map(({ unit }) => unit);
  return [...new Set(units)].sort((a, b) => a - b);
}

/** A cluster stands so while all its leaders are at home. */
export function standingAtRest(topology: Topology): Standing {
  const hosts = topology.servers.map(({ id, zone }) => {
    const led = (unit: number) => ({
      unit,
      group: { serving: preferredLeader(topology, unit) === id },
    });
    return { id, zone, server: { registry: led(0), units: unitsUpTo(topology.units).map(led) } };
  });
  return { topology, hosts };
}

/** Null means that the cluster has such a target. */
export function targetProblem(target: Target, stage: Stage): string | null {
  const { zones, servers } = clusterOf(stage);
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
  if ('leaderOf' in target) return unitProblem(target.leaderOf, stage);
  return target.rank < servers.length
    ? null
    : `no rank ${target.rank}; there are ${servers.length} servers, from rank 0`;
}

export function directionProblem(direction: Direction, stage: Stage): string | null {
  const { from, to } = direction;
  const problem = targetProblem(from, stage) ?? targetProblem(to, stage);
  // Only the run shows who leads.
  if (problem !== null || [from, to].some((end) => 'rank' in end || 'leaderOf' in end))
    return problem;
  const topology = clusterOf(stage);
  const hosts = topology.servers.map((place) => ({ ...place, server: null }));
  return linksOf({ topology, hosts }, direction).length > 0
    ? null
    : 'from and to are the same servers';
}

/** An order may name zones that come later. Whether it can be carried out is the cluster's matter. */
export function orderProblem(order: Order, plan: Plan): string | null {
  if ('server' in order) return targetProblem({ server: order.server }, plan);
  const { topology, faults } = plan;
  if (order.kind === 'add zone' && order.city === undefined && typeof topology !== 'string')
    return 'name the "city" of the new zone';
  const added = faults.flatMap(({ what }) =>
    what.kind === 'add zone' && what.city ? [{ name: what.zone, city: what.city }] : [],
  );
  const known = [...(typeof topology === 'string' ? ALL_ZONES : topology.zones), ...added];
  const zones = 'zone' in order ? [order.zone] : 'zones' in order ? order.zones : [];
  const problem = zones.map((zone) => zoneProblem(zone, known)).find((one) => one !== null);
  return problem ?? ('unit' in order ? unitProblem(order.unit ?? 0, plan) : null);
}

function unitProblem(unit: number, { units }: Stage): string | null {
  return unit <= units ? null : `no unit ${unit}; there are ${units}`;
}

export function zoneProblem(zone: string, zones: typeof ALL_ZONES): string | null {
  const names = zones.map(({ name }) => name);
  return names.includes(zone)
    ? null
    : `no zone ${JSON.stringify(zone)}; there are ${names.join(', ')}`;
}

function leads(server: Standing['hosts'][number]['server'], unit: number): boolean {
  if (server === null) return false;
  const led = unit === 0 ? server.registry : server.units.find((held) => held.unit === unit);
  return led?.group.serving === true;
}

function idsWhere(world: Standing, isIn: (zone: string) => boolean): ServerId[] {
  return world.hosts.filter(({ zone }) => isIn(zone)).map(({ id }) => id);
}
