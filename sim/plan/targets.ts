import type { ServerId } from '../../consensus/types.ts';
import type { TopologyName } from '../world/topologies.ts';
import { ALL_ZONES, cityOf, TOPOLOGIES, zonesOf } from '../world/topologies.ts';
import type { Direction, Order, Target } from './faults.ts';

export interface Link {
  readonly from: ServerId;
  readonly to: ServerId;
}

/** A target is looked up in a simulated world, or in what is known of real processes. */
export interface Standing {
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
  if ('city' in target) return idsWhere(world, (zone) => cityOf(zone) === target.city);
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

/** Null means that the cluster has such a target. */
export function targetProblem(
  target: Target,
  topology: TopologyName,
  units: number,
): string | null {
  const servers = TOPOLOGIES[topology];
  if ('server' in target) {
    const isThere = servers.some(({ id }) => id === target.server);
    return isThere ? null : `no server ${target.server}; ${topology} has 1 to ${servers.length}`;
  }
  if ('zone' in target) return zoneProblem(target.zone, zonesOf(topology));
  if ('city' in target) {
    const cities = [...new Set(zonesOf(topology).map(({ city }) => city))];
    return cities.includes(target.city)
      ? null
      : `no city ${JSON.stringify(target.city)}; there are ${cities.join(', ')}`;
  }
  if ('leaderOf' in target)
    return target.leaderOf <= units ? null : `no unit ${target.leaderOf}; there are ${units}`;
  return target.rank < servers.length
    ? null
    : `no rank ${target.rank}; ${topology} has ${servers.length} servers, from rank 0`;
}

export function directionProblem(
  direction: Direction,
  topology: TopologyName,
  units: number,
): string | null {
  const { from, to } = direction;
  const problem = targetProblem(from, topology, units) ?? targetProblem(to, topology, units);
  if (problem !== null) return problem;
  const [senders, receivers] = [fixedServers(from, topology), fixedServers(to, topology)];
  if (senders === null || receivers === null) return null;
  return receivers.some((id) => !senders.includes(id)) ? null : 'from and to are the same servers';
}

/** An order may name zones that come later. Whether it can be carried out is the cluster's matter. */
export function orderProblem(order: Order, topology: TopologyName, units: number): string | null {
  if ('unit' in order && (order.unit ?? 0) > units)
    return `no unit ${order.unit}; there are ${units}`;
  if ('server' in order) return targetProblem({ server: order.server }, topology, units);
  const zones = 'zone' in order ? [order.zone] : 'zones' in order ? order.zones : [];
  return zones.map((zone) => zoneProblem(zone, ALL_ZONES)).find((one) => one !== null) ?? null;
}

export function zoneProblem(zone: string, zones: typeof ALL_ZONES): string | null {
  const names = zones.map(({ name }) => name);
  return names.includes(zone)
    ? null
    : `no zone ${JSON.stringify(zone)}; there are ${names.join(', ')}`;
}

/** Null means that only the run shows which servers are meant. */
function fixedServers(target: Target, topology: TopologyName): ServerId[] | null {
  if ('server' in target) return [target.server];
  const inside =
    'zone' in target
      ? (zone: string) => zone === target.zone
      : 'city' in target
        ? (zone: string) => cityOf(zone) === target.city
        : null;
  if (inside === null) return null;
  return TOPOLOGIES[topology].filter(({ zone }) => inside(zone)).map(({ id }) => id);
}

function leads(server: Standing['hosts'][number]['server'], unit: number): boolean {
  if (server === null) return false;
  const led = unit === 0 ? server.registry : server.units.find((held) => held.unit === unit);
  return led?.group.serving === true;
}

function idsWhere(world: Standing, isIn: (zone: string) => boolean): ServerId[] {
  return world.hosts.filter(({ zone }) => isIn(zone)).map(({ id }) => id);
}
