import type { ServerId } from '../../../consensus/types.ts';
import { type Topology, zoneOfServer } from '../topology.ts';
import { best } from './best.ts';

/**
 * Tracks how many more units each server should lead. The units are apportioned to zones by leader
 * weight, and evenly within a zone.
 */
export class LeaderQuotas {
  readonly #topology: Topology;
  readonly #left = new Map<ServerId, number>();

  constructor(topology: Topology) {
    this.#topology = topology;
    const zones = topology.zones
      .map(({ name, leaderWeight }) => ({
        leaderWeight,
        leaders: leadersIn(topology, name),
        led: 0,
      }))
      .filter(({ leaderWeight, leaders }) => leaderWeight > 0 && leaders.length > 0);
    for (let unit = 0; unit < topology.units && zones.length > 0; unit += 1) {
      const zone = best(zones, ({ led, leaderWeight }) => [(led + 0.5) / leaderWeight])!;
      const server = zone.leaders[zone.led % zone.leaders.length]!;
      this.#left.set(server, this.#leftOf(server) + 1);
      zone.led += 1;
    }
  }

  hasQuota(server: ServerId): boolean {
    return this.#leftOf(server) > 0;
  }

  take(server: ServerId): void {
    this.#left.set(server, this.#leftOf(server) - 1);
  }

  /**
   * Assigns one leadership to whichever of `servers` is furthest below its quota, and returns that
   * server. The first wins a tie.
   */
  takeAmong(servers: readonly ServerId[]): ServerId {
    const server = best(servers, (id) => [Number(!this.mayLead(id)), -this.#leftOf(id)])!;
    this.take(server);
    return server;
  }

  mayLead(server: ServerId): boolean {
    return (zoneOfServer(this.#topology, server)?.leaderWeight ?? 0) > 0;
  }

  #leftOf(server: ServerId): number {
    return this.#left.get(server) ?? 0;
  }
}

/**
 * Returns the servers of a zone that should lead units. A server that holds every unit (keeper) has
 * enough work, so it is left out if the zone has another.
 */
function leadersIn({ servers, layout }: Topology, zone: string): ServerId[] {
  const there = servers.filter((server) => server.zone === zone).map(({ id }) => id);
  const others = there.filter((id) => layout?.keepers.includes(id) !== true);
  return others.length > 0 ? others : there;
}
