import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { Topology } from '../../../server/core/topology.ts';
import type { World } from '../../world/world.ts';
import { Operator } from './operator.ts';

/** Interval at which the operator checks that exactly the wanted zones are drained. */
const POLL_US = 500_000;

/**
 * Drains zones (moves all leaders out of them) and restores them, as a plan's `drain` faults
 * require. It polls the cluster's metadata, because a drain may commit after its request has timed
 * out, even after the zone was restored.
 */
export class ZoneDrainer {
  readonly #world: World;
  readonly #operator: Operator;
  #wanted: readonly string[] = [];
  #isPolling = false;
  /** Number of completed drains, by zone. */
  readonly drains = new Map<string, number>();

  constructor(world: World) {
    this.#world = world;
    this.#operator = new Operator(
      world,
      () => this.#next(),
      (change) => this.#made(change),
    );
  }

  /** Sets the zones that should be drained. All others are restored. */
  want(zones: readonly string[]): void {
    this.#wanted = [...new Set(zones)].sort();
    if (zones.length > 0 && !this.#isPolling) {
      this.#isPolling = true;
      this.#poll();
    } else this.#operator.step();
  }

  /** Whether no drain or restore is in progress or left to make. */
  get isDone(): boolean {
    return this.#operator.isDone;
  }

  #poll(): void {
    const known = this.#world.topology.zones;
    for (const { name: zone, drained = false } of this.#zones()) {
      const isKnown = known.some(
        (other) => other.name === zone && (other.drained ?? false) === drained,
      );
      if (!isKnown) this.#world.changed({ change: drained ? 'drainZone' : 'restoreZone', zone });
    }
    this.#operator.step();
    this.#world.scheduler.after(POLL_US, 'operator looks', () => this.#poll());
  }

  /**
   * Returns the zones as the leader of the cluster's metadata Raft group knows them. The list is
   * empty without a leader, and after a disaster failover.
   */
  #zones(): Topology['zones'] {
    if (this.#world.successor !== null) return [];
    const leader = this.#world.hosts.find(({ server }) => server?.registry.group.serving);
    return leader?.server?.registry.topology?.zones ?? [];
  }

  #next(): ClusterChange | null {
    const zones = this.#zones();
    // Restore first, so that the leaders of the next drained zone have somewhere to go.
    const restore = zones.find(({ name, drained }) => drained && !this.#wanted.includes(name));
    if (restore !== undefined) return { change: 'restoreZone', zone: restore.name };
    const drain = zones.find(({ name, drained }) => !drained && this.#wanted.includes(name));
    return drain === undefined ? null : { change: 'drainZone', zone: drain.name };
  }

  #made(change: ClusterChange): void {
    if (change.change !== 'drainZone') return;
    this.drains.set(change.zone, (this.drains.get(change.zone) ?? 0) + 1);
  }
}
