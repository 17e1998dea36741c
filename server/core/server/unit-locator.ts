import { votes } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { ReplyOutcome, RequestKind, type RequestMessage } from '../peers/messages.ts';
import type { Router } from '../peers/router.ts';
import type { Cluster } from '../registry/cluster.ts';
import { holdersOf, placementOf } from '../topology.ts';
import { requestProblem } from '../unit/request-problem.ts';
import { splitSubBatches } from '../unit/sub-batches.ts';
import { asWords } from '../words.ts';
import type { Replicas } from './replicas.ts';

const NOBODY: readonly ServerId[] = [];

/**
 * Tells the router which servers to try for a unit's requests, whether or not this server has a
 * replica of the unit.
 */
export class UnitLocator {
  readonly #self: ServerId;
  readonly #cluster: Cluster;
  readonly #replicas: Replicas;
  readonly #isInTouch: (peer: ServerId) => boolean;

  constructor(
    self: ServerId,
    cluster: Cluster,
    replicas: Replicas,
    isInTouch: (peer: ServerId) => boolean,
  ) {
    this.#self = self;
    this.#cluster = cluster;
    this.#replicas = replicas;
    this.#isInTouch = isInTouch;
  }

  /**
   * Returns the leader that the local replica knows, or 0. A replica that has been removed from its
   * group learns of no later leader, so it counts only while it hears from one.
   */
  leaderOf(unit: number): ServerId {
    const group = this.#replicas.group(unit);
    if (group === undefined) return 0;
    return group.raft.hearsLeader || this.#takesPart(unit) ? group.leader : 0;
  }

  /**
   * Returns the servers to try in rotation for a shard's (unit's) requests while its leader is
   * unknown. It is empty if this server is a voter of the shard, and so waits for the election
   * instead. Unreachable servers are left out unless all are, because each would cost a timeout.
   */
  listed(unit: number): readonly ServerId[] {
    const { topology } = this.#cluster;
    const placement = placementOf(topology, unit);
    if (placement === undefined || this.#takesPart(unit)) return NOBODY;
    const servers = new Set([
      ...placement.servers,
      ...(placement.before ?? []),
      ...topology.layout!.keepers,
    ]);
    const others = [...servers].filter((id) => id !== this.#self);
    const inTouch = others.filter((id) => this.#isInTouch(id));
    return inTouch.length > 0 ? inTouch : others;
  }

  /**
   * Returns the server to which to redirect a request that this server can't serve, or 0. That is
   * the shard's leader if known. Otherwise, if the shard is not assigned here, it is a reachable
   * server with a replica, because the requester's stale metadata may list none.
   */
  hint(unit: number): ServerId {
    const leader = this.leaderOf(unit);
    if (leader !== 0 || this.#isWanted(unit)) return leader;
    return this.listed(unit).find((id) => this.#isInTouch(id)) ?? 0;
  }

  /** Replies `notLeader` to a request for a unit of which this server has no replica. */
  refuse(router: Router, from: ServerId, request: RequestMessage): void {
    const { unit, kind, body } = request;
    if (kind === RequestKind.cancel || requestProblem(unit, request) !== null) return;
    const count = kind === RequestKind.propose ? splitSubBatches(asWords(body)).length : 1;
    if (count > 0) router.answer(from, request, 0, count, ReplyOutcome.notLeader, NO_WORDS);
  }

  #takesPart(unit: number): boolean {
    const group = this.#replicas.group(unit);
    if (placementOf(this.#cluster.topology, unit) === undefined) return true;
    return group !== undefined && votes(group.raft.membership, this.#self) && this.#isWanted(unit);
  }

  #isWanted(unit: number): boolean {
    return holdersOf(this.#cluster.topology, unit).includes(this.#self);
  }
}
