import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { Topology } from '../../../server/core/topology.ts';
import type { World } from '../../world/world.ts';
import { Operator } from './operator.ts';

/** The operator looks this often whether all zones are as wanted. */
const LOOK_US = 500_000;

/**
 * Keeps zones drained, or not, as the plan wants them. The registry is asked each time, since a
 * drain may come true after nobody waited for its answer any more, and after the zone was restored.
 */
export class Zones {
  readonly #world: World;
  readonly #operator: Operator;
  #wanted: readonly string[] = [];
  #isLooking = false;
  /** A zone was drained so often. */
  readonly drains = new Map<string, number>();

  constructor(world: World) {
    this.#world = world;
    this.#operator = new Operator(
      world,
      () => this.#next(),
      (change) => this.#made(change),
    );
  }

  want(zones: readonly string[]): void {
    this.#wanted = [...new Set(zones)].sort();
    if (zones.length > 0 && !this.#isLooking) {
      this.#isLooking = true;
      this.#look();
    } else this.#operator.step();
  }

  /** Zones are done when all of them are as wanted. */
  get isDone(): boolean {
    return this.#operator.isDone;
  }

  #look(): void {
    const known = this.#world.topology.zones;
    for (const { name: zone, drained = false } of this.#zones()) {
      const isKnown = known.some(
        (other) => other.name === zone && (other.drained ?? false) === drained,
      );
      if (!isKnown) this.#world.changed({ change: drained ? 'drainZone' : 'restoreZone', zone });
    }
    this.#operator.step();
    this.#world.scheduler.after(LOOK_US, 'operator looks', () => this.#look());
  }

  /** The registry's leader knows the zones. There are none while nobody leads it. */
  #zones(): Topology['zones'] {
    if (this.#world.successor !== null) return [];
    const leader = this.#world.hosts.find(({ server }) => server?.registry.group.serving);
    return leader?.server?.registry.topology?.zones ?? [];
  }

  #next(): ClusterChange | null {
    const zones = this.#zones();
    // A zone is restored first, since that gives the others room.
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
