import { membersOf } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { LayoutChange } from '../../../server/core/placement/request.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import { zoneSafeVoters } from '../../../server/core/replication/voters.ts';
import { placementOf, type ServerPlace } from '../../../server/core/topology.ts';
import { BUCKET_URL } from '../../world/bucket.ts';
import { cityOf } from '../../world/topologies.ts';
import type { World } from '../../world/world.ts';
import type { Order } from '../faults.ts';

const AGAIN_US = 100_000;
const ANSWER_US_MAX = 1_000_000;
/** Error codes that leave it unknown whether the change was made. */
const IN_DOUBT: readonly string[] = ['no_answer', 'unavailable'];

type Change = LayoutChange | Extract<ClusterChange, { change: 'addServer' | 'removeServers' }>;
/**
 * Returns the change to request, given the number of refusals so far, or null if there is none yet.
 */
type Wish = (refusals: number) => Change | null;

/**
 * The issuer of a command that is retried. `isWanted` says whether to keep retrying, and `taken` is
 * called once all of the command was accepted.
 */
export interface Giver {
  isWanted(): boolean;
  taken(): void;
}

/**
 * Executes a plan's administrative commands concurrently, with retries. Hosts are started and
 * switched off according to the cluster registry, not the responses, because a change may commit
 * after its operator has given up.
 */
export class Orders {
  readonly #world: World;
  readonly #name: string;
  /** New hosts that will be started once the cluster registry lists them. */
  readonly #coming = new Set<ServerId>();
  /** Servers being removed. Each is switched off once no Raft group needs it. */
  readonly #going = new Set<ServerId>();
  #requests = 0;
  #tries = 0;
  #isLooking = false;

  /**
   * `name` prefixes the request ids. It must be unique within a simulated cluster, which executes
   * each id only once.
   */
  constructor(world: World, name: string) {
    this.#name = name;
    this.#world = world;
  }

  give(order: Order, giver: Giver): void {
    if (order.kind === 'move') this.#move(order, giver);
    else this.#insist(this.#wishOf(order), giver);
  }

  #wishOf(order: Exclude<Order, { kind: 'move' }>): Wish {
    switch (order.kind) {
      case 'add zone': {
        const { zone, city = cityOf(zone)!, leaderWeight } = order;
        return () => ({ change: 'addZone', zone, city, leaderWeight });
      }
      case 'remove zone':
        return () => ({ change: 'removeZone', zone: order.zone });
      case 'weight':
        return () => ({ change: 'setZone', zone: order.zone, leaderWeight: order.leaderWeight });
      case 'add server':
        return this.#addServer(order.zone);
      case 'remove server':
        return this.#removeServer(order.zone);
      case 'balance':
        return () => ({ change: 'balance', ...(order.copies && { copies: order.copies }) });
      case 'limit':
        return () => ({ change: 'placeUnit', unit: order.unit, zones: order.zones });
      case 'keeper':
        return (refusals) => {
          const { keepers = [] } = this.#world.topology.layout ?? {};
          const others = keepers.filter((id) => id !== order.server);
          // Naming a full replica again toggles it off, so that runs have 0, 1 and 2 of them.
          if (others.length < keepers.length) return { change: 'setKeepers', keepers: others };
          const kept = others.length === 2 ? [others[refusals % 2]!] : others;
          return { change: 'setKeepers', keepers: [...kept, order.server] };
        };
      case 'survive':
        return () => ({
          change: 'survive',
          survives: order.survives,
          ...(order.arbiter && { arbiter: BUCKET_URL }),
        });
    }
  }

  #addServer(zone: string): Wish {
    let server: ServerPlace | null = null;
    return () => {
      if (!this.#world.topology.zones.some(({ name }) => name === zone)) return null;
      if (server === null) {
        server = this.#world.addHost(zone);
        this.#coming.add(server.id);
        this.#beginToLook();
      }
      return { change: 'addServer', server };
    };
  }

  #removeServer(zone: string): Wish {
    let id: ServerId | undefined;
    return () => {
      id ??= this.#world.topology.servers.findLast((server) => server.zone === zone)?.id;
      if (id === undefined) return null;
      // The registry lets a silent server be removed even if it is the last in a third zone,
      // because it may be dead. This operator knows that it isn't, and keeps enough zones.
      const left = this.#world.topology.servers.filter(
        (server) => server.id !== id && !this.#going.has(server.id),
      );
      if (zoneSafeVoters(left) === null) return null;
      this.#going.add(id);
      this.#beginToLook();
      return { change: 'removeServers', ids: [id] };
    };
  }

  #move({ unit: only, place, andBack }: Order & { kind: 'move' }, giver: Giver): void {
    const all = Array.from({ length: this.#world.topology.units }, (_, i) => i + 1);
    const units = only === undefined ? all : [only];
    let left = units.length;
    const taken = () => {
      left -= 1;
      if (left === 0) giver.taken();
    };
    for (const unit of units) {
      let move = { change: 'moveUnit' as const, unit, from: 0, to: 0 };
      const away: Wish = (refusals) => {
        const { topology } = this.#world;
        const list = placementOf(topology, unit)?.servers ?? [];
        const others = topology.servers.filter(({ id }) => !list.includes(id));
        if (list.length === 0 || others.length === 0) return null;
        const from = list[place % list.length]!;
        // Odd units first try the replica's own zone, where the old and the new one must not both
        // vote.
        const near = others.filter(({ zone }) => zone === this.#world.host(from).zone);
        const choice = unit % 2 === 1 ? [...near, ...others] : others;
        move = { ...move, from, to: choice[refusals % choice.length]!.id };
        return move;
      };
      const goBack = () =>
        this.#insist(() => ({ ...move, from: move.to, to: move.from }), { ...giver, taken });
      this.#insist(away, { ...giver, taken: andBack ? goBack : taken });
    }
  }

  /**
   * Requests a change until it is accepted or no longer wanted. An unanswered request (`open`) is
   * repeated with the same id, so that the change is made only once.
   */
  #insist(wish: Wish, giver: Giver, refusals = 0, open?: { id: string; change: Change }): void {
    if (!giver.isWanted() || this.#world.successor !== null) return;
    const again = (count: number, same?: typeof open) =>
      this.#world.scheduler.after(AGAIN_US, 'order again', () =>
        this.#insist(wish, giver, count, same),
      );
    this.#world.followRegistry();
    const change = open?.change ?? wish(refusals);
    if (change === null) {
      again(refusals + 1);
      return;
    }
    this.#requests += 1;
    const request = open ?? { id: `${this.#name} ${this.#requests}`, change };
    this.#ask(request.id, change, (code) => {
      if (code === null) this.#world.scheduler.after(0, 'order taken', () => giver.taken());
      else if (IN_DOUBT.includes(code)) again(refusals, request);
      else again(refusals + 1);
    });
  }

  /**
   * Sends a change to the next running server. Calls `done` exactly once, with null or an error
   * code.
   */
  #ask(id: string, change: Change, done: (code: string | null) => void): void {
    const { scheduler, members } = this.#world;
    let isOver = false;
    const once = (error: { readonly code: string } | null) => {
      if (!isOver) done(error?.code ?? null);
      isOver = true;
    };
    scheduler.after(ANSWER_US_MAX, 'order gets no answer', () => once({ code: 'no_answer' }));
    const running = members.filter(({ server, isPaused }) => server !== null && !isPaused);
    this.#tries += 1;
    const changes = running[this.#tries % running.length]?.server?.changes;
    try {
      if (change.change === 'addServer' || change.change === 'removeServers')
        changes?.make(change, once);
      else changes?.changeLayout({ id, change, isTrial: false }, once);
    } catch (error) {
      // A server that doesn't know whether all others support the change refuses it synchronously.
      if (!(error instanceof EvenkeelError) || error.code === 'invalid_request') throw error;
      once(error);
    }
  }

  #beginToLook(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    this.#lookLater();
  }

  #lookLater(): void {
    const world = this.#world;
    world.scheduler.after(AGAIN_US, 'operator looks at machines', () => {
      if (world.successor !== null) return;
      world.followRegistry();
      for (const { id } of world.topology.servers)
        if (this.#coming.delete(id)) world.startLater(id);
      for (const id of world.topology.removed ?? []) {
        if (!this.#going.has(id) || this.#isNeeded(id)) continue;
        this.#going.delete(id);
        if (world.host(id).isRunning) world.kill(id);
        world.retire(id);
      }
      this.#lookLater();
    });
  }

  /**
   * Whether a removed server must keep running: a placement still lists it, or some Raft group has
   * no leader with a committed membership that excludes it.
   */
  #isNeeded(id: ServerId): boolean {
    const { hosts, topology } = this.#world;
    const free = hosts
      .flatMap(({ server }) => (server === null ? [] : [server.registry, ...server.units]))
      .map(({ group }) => group)
      .filter(({ serving, raft }) => serving && raft.isMembershipCommitted)
      .filter(({ raft }) => !membersOf(raft.membership).includes(id));
    const isListed = topology.layout?.placements.some(({ servers, before = [] }) =>
      [...servers, ...before].includes(id),
    );
    return isListed === true || new Set(free.map(({ unit }) => unit)).size <= topology.units;
  }
}
