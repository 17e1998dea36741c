import type { Topology } from '../../client/index.ts';
import { preferredLeader } from '../../server/core/topology.ts';
import { type PollState, unitsLeft } from './watch-cluster.ts';

export function zoneServers({ servers }: Topology, zone: string): number[] {
  return servers.filter((server) => server.zone === zone).map(({ id }) => id);
}

export function unitsLedIn(
  { registry, units }: Pick<PollState, 'registry' | 'units'>,
  zone: string,
) {
  const there = zoneServers(registry, zone);
  return units.filter(({ latest }) => there.includes(latest?.leaderServerId ?? 0)).length;
}

/**
 * Returns how many units should at least have their leader in `zone` once leadership is balanced.
 * If any units are assigned to specific servers, it counts those whose preferred leader is in the
 * zone. Otherwise the units are divided among the zones in proportion to their leader weights.
 */
export function leadersDueIn({ registry, units }: PollState, zone: string): number {
  const placed = units.filter(({ isPlaced }) => isPlaced);
  const there = zoneServers(registry, zone);
  if (placed.length > 0)
    return placed.filter(({ id }) => there.includes(preferredOf(registry, id))).length;
  const open = registry.zones.filter(
    ({ name, drained }) => !drained && zoneServers(registry, name).length > 0,
  );
  const total = open.reduce((sum, { leaderWeight }) => sum + leaderWeight, 0);
  const weight = open.find(({ name }) => name === zone)?.leaderWeight ?? 0;
  return total === 0 ? 0 : Math.floor((units.length * weight) / total);
}

/**
 * Returns progress text for a command that waits for leadership transfers, or '' when they are
 * done. A unit is outstanding while its replicas are moving, or while its preferred leader is up
 * and healthy but doesn't lead it yet.
 */
export function handOversLeft(state: PollState): string {
  const fit = state.views.filter(({ ailment }) => ailment === '').map(({ serverId }) => serverId);
  return unitsLeft(state, 'to hand over', ({ id, isMoving, latest }) => {
    const target = preferredOf(state.registry, id);
    return isMoving || (fit.includes(target) && latest?.leaderServerId !== target);
  });
}

function preferredOf({ zones, servers, units, survives, keepers }: Topology, unit: number): number {
  const placements = units.flatMap(({ id, placement }) =>
    placement === undefined ? [] : [{ unit: id, servers: placement.servers }],
  );
  const layout = { survives, keepers, placements };
  const members = servers.map(({ id, zone }) => ({ id, zone }));
  return preferredLeader({ zones, servers: members, units: units.length, layout }, unit);
}
