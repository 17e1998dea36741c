import { votes } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { ReplyOutcome, RequestKind, type RequestMessage } from '../peers/messages.ts';
import type { Router } from '../peers/router.ts';
import type { Cluster } from '../registry/cluster.ts';
import { holdersOf, placementOf } from '../topology.ts';
import { requestProblem } from '../unit/request-problem.ts';
import { splitSubBatches } from '../unit/sub-batches.ts';
import { asWords } from '../words.ts';
import type { Replicas } from './replicas.ts';

const NOBODY: readonly ServerId[] = [];
const NO_WORDS = new Uint32Array(0);

/** Tells requests where to go, whether this server has a copy of their unit or not. */
export class Directions {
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
   * The leader that this server's own replica knows; 0 if it knows none. A copy that its unit has let
   * go is told of no later leader, so it counts only while it hears one.
   */
  leaderOf(unit: number): ServerId {
    const group = this.#replicas.group(unit);
    if (group === undefined) return 0;
    return group.raft.hearsLeader || this.#takesPart(unit) ? group.leader : 0;
  }

  /**
   * These servers are asked in turn if no leader is known. A voter waits for its election instead.
   * Those that are out of touch are left out while another is there, for each would cost a time-out.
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

  /** A refusal names this server. The asker's registry may lag, and list none that has the unit. */
  hint(unit: number): ServerId {
    const leader = this.leaderOf(unit);
    if (leader !== 0 || this.#isWanted(unit)) return leader;
    return this.listed(unit).find((id) => this.#isInTouch(id)) ?? 0;
  }

  /** Answers a request for a unit of which this server has no copy. */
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
