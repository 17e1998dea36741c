import type { ServerId } from '../../../consensus/types.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import type { ServerPlace } from '../../../server/core/topology.ts';
import type { World } from '../../world/world.ts';
import { Operator } from './operator.ts';

/**
 * A server whose disk was wiped, or has lost what it had promised, never comes back under its id.
 * It is removed, and a new one takes its place in the zone.
 */
export class Replacements {
  readonly #world: World;
  readonly #operator: Operator;
  /**
   * Lost servers are replaced one after the other, oldest first, since each is a change of all
   * groups.
   */
  #waiting: readonly ServerId[] = [];
  /** This server has yet to be added in the place of one that was removed. */
  #coming: Required<Omit<ServerPlace, 'certName'>> | null = null;
  /** Each replaced server leads to the one that took its place. */
  readonly #successors = new Map<ServerId, ServerId>();

  constructor(world: World) {
    this.#world = world;
    this.#operator = new Operator(
      world,
      () => this.#next(),
      (change) => this.#made(change),
    );
  }

  /** The server is down, and stays so. */
  replace(id: ServerId): void {
    if (this.#waiting.includes(id)) return;
    this.#waiting = [...this.#waiting, id];
    this.#operator.step();
  }

  get isDone(): boolean {
    return this.#operator.isDone;
  }

  /** A lost server waits to be replaced. */
  isLost(id: ServerId): boolean {
    return this.#waiting.includes(id);
  }

  /** A server that was never replaced succeeds itself. */
  successorOf(id: ServerId): ServerId {
    const next = this.#successors.get(id);
    return next === undefined ? id : this.successorOf(next);
  }

  #next(): ClusterChange | null {
    if (this.#world.successor !== null) return null;
    const [id] = this.#waiting;
    // Limits and commit rules may not allow for one server less, so there the new one comes first.
    const isPlaced = this.#world.topology.layout !== undefined;
    if (isPlaced && id !== undefined && this.#coming === null) this.#bring(id);
    // A server that was lost before it got its vote holds up all changes but its own removal.
    const isInTheWay = id !== undefined && isPlaced && this.#operator.refusals % 4 === 3;
    if (this.#coming !== null && !isInTheWay) return { change: 'addServer', server: this.#coming };
    return id === undefined ? null : { change: 'removeServers', ids: [id] };
  }

  #made({ change }: ClusterChange): void {
    if (change === 'addServer') {
      this.#coming = null;
      return;
    }
    const [id, ...others] = this.#waiting;
    this.#waiting = others;
    this.#world.retire(id!);
    this.#bring(id!);
  }

  #bring(lost: ServerId): void {
    if (this.#successors.has(lost)) return;
    this.#coming = this.#world.addHost(this.#world.host(lost).zone);
    this.#successors.set(lost, this.#coming.id);
    this.#world.startLater(this.#coming.id);
  }
}
