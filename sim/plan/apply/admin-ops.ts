import { membersOf } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { LayoutChange } from '../../../server/core/placement/request.ts';
import type { ClusterChange } from '../../../server/core/registry/cluster-change.ts';
import { zoneSafeVoters } from '../../../server/core/replication/voters.ts';
import { placementOf, type TopologyServer } from '../../../server/core/topology.ts';
import { BUCKET_URL } from '../../world/bucket.ts';
import { cityOf } from '../../world/topologies.ts';
import type { World } from '../../world/world.ts';
import { unitsUpTo } from '../cluster.ts';
import type { AdminOp } from '../faults.ts';

const RETRY_US = 100_000;
const TIMEOUT_US = 1_000_000;
/** Error codes that leave it unknown whether the change was made. */
const AMBIGUOUS: readonly string[] = ['no_answer', 'unavailable'];

type Change = LayoutChange | Extract<ClusterChange, { change: 'addServer' | 'removeServers' }>;
/**
 * Returns the change to request, given the number of refusals so far, or null if there is none yet.
 */
type NextChange = (refusals: number) => Change | null;

/**
 * The issuer of a command that is retried. `isWanted` says whether to keep retrying, and `accepted`
 * is called once the cluster has accepted every change that the command consists of.
 */
export interface OpIssuer {
  isWanted(): boolean;
  accepted(): void;
}

/**
 * Executes a plan's administrative commands concurrently, with retries. Hosts are started and
 * switched off according to the cluster's committed metadata, not the responses, because a change
 * may commit after its operator has given up.
 */
export class AdminOps {
  readonly #world: World;
  readonly #name: string;
  /** New hosts that will be started once the cluster's metadata lists them. */
  readonly #joining = new Set<ServerId>();
  /** Servers being removed. Each is switched off once no Raft group needs it. */
  readonly #leaving = new Set<ServerId>();
  #requests = 0;
  #tries = 0;
  #isPolling = false;

  /**
   * `name` prefixes the request ids. It must be unique within a simulated cluster, which executes
   * each id only once.
   */
  constructor(world: World, name: string) {
    this.#name = name;
    this.#world = world;
  }

  issue(op: AdminOp, issuer: OpIssuer): void {
    if (op.kind === 'move') this.#move(op, issuer);
    else this.#retry(this.#changeOf(op), issuer);
  }

  #changeOf(op: Exclude<AdminOp, { kind: 'move' }>): NextChange {
    switch (op.kind) {
      case 'add zone': {
        const { zone, city = cityOf(zone)!, leaderWeight } = op;
        return () => ({ change: 'addZone', zone, city, leaderWeight });
      }
      case 'remove zone':
        return () => ({ change: 'removeZone', zone: op.zone });
      case 'weight':
        return () => ({ change: 'setZone', zone: op.zone, leaderWeight: op.leaderWeight });
      case 'add server':
        return this.#addServer(op.zone);
      case 'remove server':
        return this.#removeServer(op.zone);
      case 'balance':
        return () => ({ change: 'balance', ...(op.copies && { copies: op.copies }) });
      case 'limit':
        return () => ({ change: 'placeUnit', unit: op.unit, zones: op.zones });
      case 'keeper':
        return (refusals) => {
          const { keepers = [] } = this.#world.topology.layout ?? {};
          const others = keepers.filter((id) => id !== op.server);
          // Naming a full replica again toggles it off, so that runs have 0, 1 and 2 of them.
          if (others.length < keepers.length) return { change: 'setKeepers', keepers: others };
          const kept = others.length === 2 ? [others[refusals % 2]!] : others;
          return { change: 'setKeepers', keepers: [...kept, op.server] };
        };
      case 'survive':
        return () => ({
          change: 'survive',
          survives: op.survives,
          ...(op.arbiter && { arbiter: BUCKET_URL }),
        });
    }
  }

  #addServer(zone: string): NextChange {
    let server: TopologyServer | null = null;
    return () => {
      if (!this.#world.topology.zones.some(({ name }) => name === zone)) return null;
      if (server === null) {
        server = this.#world.addHost(zone);
        this.#joining.add(server.id);
        this.#startPolling();
      }
      return { change: 'addServer', server };
    };
  }

  #removeServer(zone: string): NextChange {
    let id: ServerId | undefined;
    return () => {
      id ??= this.#world.topology.servers.findLast((server) => server.zone === zone)?.id;
      if (id === undefined) return null;
      // The registry lets a silent server be removed even if it is the last in a third zone,
      // because it may be dead. This operator knows that it isn't, and keeps enough zones.
      const left = this.#world.topology.servers.filter(
        (server) => server.id !== id && !this.#leaving.has(server.id),
      );
      if (zoneSafeVoters(left) === null) return null;
      this.#leaving.add(id);
      this.#startPolling();
      return { change: 'removeServers', ids: [id] };
    };
  }

  #move({ unit: only, place, andBack }: AdminOp & { kind: 'move' }, issuer: OpIssuer): void {
    const units = only === undefined ? unitsUpTo(this.#world.topology.units) : [only];
    let left = units.length;
    const taken = () => {
      left -= 1;
      if (left === 0) issuer.accepted();
    };
    for (const unit of units) {
      let move = { change: 'moveUnit' as const, unit, from: 0, to: 0 };
      const away: NextChange = (refusals) => {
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
        this.#retry(() => ({ ...move, from: move.to, to: move.from }), {
          ...issuer,
          accepted: taken,
        });
      this.#retry(away, { ...issuer, accepted: andBack ? goBack : taken });
    }
  }

  /**
   * Requests a change until it is accepted or no longer wanted. An unanswered request (`open`) is
   * repeated with the same id, so that the change is made only once.
   */
  #retry(
    next: NextChange,
    issuer: OpIssuer,
    refusals = 0,
    open?: { id: string; change: Change },
  ): void {
    if (!issuer.isWanted() || this.#world.successor !== null) return;
    const again = (count: number, same?: typeof open) =>
      this.#world.scheduler.after(RETRY_US, 'order again', () =>
        this.#retry(next, issuer, count, same),
      );
    this.#world.followRegistry();
    const change = open?.change ?? next(refusals);
    if (change === null) {
      again(refusals + 1);
      return;
    }
    this.#requests += 1;
    const request = open ?? { id: `${this.#name} ${this.#requests}`, change };
    this.#send(request.id, change, (code) => {
      if (code === null) this.#world.scheduler.after(0, 'order taken', () => issuer.accepted());
      else if (AMBIGUOUS.includes(code)) again(refusals, request);
      else again(refusals + 1);
    });
  }

  /**
   * Sends a change to the next running server. Calls `done` exactly once, with null or an error
   * code.
   */
  #send(id: string, change: Change, done: (code: string | null) => void): void {
    const { scheduler, members } = this.#world;
    let isOver = false;
    const once = (error: { readonly code: string } | null) => {
      if (!isOver) done(error?.code ?? null);
      isOver = true;
    };
    scheduler.after(TIMEOUT_US, 'order gets no answer', () => once({ code: 'no_answer' }));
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

  #startPolling(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    this.#pollLater();
  }

  #pollLater(): void {
    const world = this.#world;
    world.scheduler.after(RETRY_US, 'operator looks at machines', () => {
      if (world.successor !== null) return;
      world.followRegistry();
      for (const { id } of world.topology.servers)
        if (this.#joining.delete(id)) world.startLater(id);
      for (const id of world.topology.removed ?? []) {
        if (!this.#leaving.has(id) || this.#isNeeded(id)) continue;
        this.#leaving.delete(id);
        if (world.host(id).isRunning) world.kill(id);
        world.retire(id);
      }
      this.#pollLater();
    });
  }

  /**
   * Whether a removed server must keep running: a unit is still assigned to it, or some Raft group
   * has no leader with a committed membership that excludes it.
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
