import type { ServerId } from '../../../consensus/types.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { TopologyServer } from '../../../server/core/topology.ts';
import type { World } from '../../world/world.ts';
import { Operator } from './operator.ts';

/**
 * Replaces servers that have lost their disk or their durable state. Such a server must never
 * return under its id, so it is removed, and a new one is added in its zone.
 */
export class Replacements {
  readonly #world: World;
  readonly #operator: Operator;
  /**
   * Lost servers that await replacement, oldest first. They are replaced one at a time, because
   * each replacement changes the membership of all Raft groups.
   */
  #waiting: readonly ServerId[] = [];
  /** The replacement server that has yet to be added to the cluster, or null. */
  #joining: Required<Omit<TopologyServer, 'certName' | 'formerPeerAddresses'>> | null = null;
  /** The id of each lost server's replacement. */
  readonly #replacedBy = new Map<ServerId, ServerId>();

  constructor(world: World) {
    this.#world = world;
    this.#operator = new Operator(
      world,
      () => this.#next(),
      (change) => this.#made(change),
    );
  }

  /** Queues a server for replacement. It must be down, and stays down. */
  replace(id: ServerId): void {
    if (this.#waiting.includes(id)) return;
    this.#waiting = [...this.#waiting, id];
    this.#operator.step();
  }

  get isDone(): boolean {
    return this.#operator.isDone;
  }

  /** Whether the server is waiting to be replaced. */
  isLost(id: ServerId): boolean {
    return this.#waiting.includes(id);
  }

  /**
   * Returns the server that now stands in for `id`, which is `id` itself if it was never replaced.
   */
  currentIdOf(id: ServerId): ServerId {
    const next = this.#replacedBy.get(id);
    return next === undefined ? id : this.currentIdOf(next);
  }

  #next(): ClusterChange | null {
    if (this.#world.successor !== null) return null;
    const [id] = this.#waiting;
    // Placement limits and commit rules may forbid having one server fewer, so add the new one
    // first.
    const isPlaced = this.#world.topology.layout !== undefined;
    if (isPlaced && id !== undefined && this.#joining === null) this.#provision(id);
    // A server that was lost before it became a voter blocks all changes except its own removal.
    const isBlocking = id !== undefined && isPlaced && this.#operator.refusals % 4 === 3;
    if (this.#joining !== null && !isBlocking)
      return { change: 'addServer', server: this.#joining };
    return id === undefined ? null : { change: 'removeServers', ids: [id] };
  }

  #made({ change }: ClusterChange): void {
    if (change === 'addServer') {
      this.#joining = null;
      return;
    }
    const [id, ...others] = this.#waiting;
    this.#waiting = others;
    this.#world.retire(id!);
    this.#provision(id!);
  }

  #provision(lost: ServerId): void {
    if (this.#replacedBy.has(lost)) return;
    this.#joining = this.#world.addHost(this.#world.host(lost).zone);
    this.#replacedBy.set(lost, this.#joining.id);
    this.#world.startLater(this.#joining.id);
  }
}
