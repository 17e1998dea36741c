import { invariant } from '../../../consensus/invariant.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { Group } from '../replication/group.ts';

/** A unit whose leadership can be moved. The registry is one too. */
export interface LedUnit {
  readonly unit: number;
  readonly group: Group;
  /** True while nothing is under way that a change of leader would leave unanswered. */
  readonly quiet: boolean;
  /** A paused unit proposes nothing. Only LeadershipTransfers pauses units. */
  isPaused: boolean;
  /** False until the peer's books are found to agree with these. The registry has no books. */
  trusts?(peer: ServerId): boolean;
}

interface Transfer {
  readonly unit: LedUnit;
  readonly to: ServerId;
  /** The transfer has happened once this server no longer leads the unit in this term. */
  readonly term: number;
  isAsked: boolean;
}

/**
 * Moves the leadership of units to other servers. All transfers go through this class, whatever
 * their reason, so a unit that was paused for one always books again once the transfer has happened
 * or is given up.
 */
export class LeadershipTransfers {
  readonly #self: ServerId;
  /** A unit has at most one transfer. */
  readonly #underWay = new Map<number, Transfer>();

  constructor(self: ServerId) {
    this.#self = self;
  }

  /** The server that is to lead the unit; 0 while its leadership is not being moved. */
  targetOf(unit: LedUnit): ServerId {
    return this.#underWay.get(unit.unit)?.to ?? 0;
  }

  /**
   * An urgent transfer doesn't wait until the unit is quiet, so some requests must be asked again.
   */
  begin(unit: LedUnit, to: ServerId, isUrgent = false): void {
    invariant(to !== 0 && to !== this.#self, 'leadership is moved to no other server');
    invariant(isUrgent || this.#underWay.size === 0, 'a planned transfer begins beside another');
    const { term } = unit.group.raft;
    unit.isPaused = true;
    this.#underWay.set(unit.unit, { unit, to, term, isAsked: isUrgent });
    if (isUrgent) unit.group.raft.transferLeadership(to);
  }

  /** Call this first in every step: it ends the transfers that have happened. */
  endDone(): void {
    for (const transfer of this.#underWay.values()) {
      if (!isLeading(transfer)) this.#end(transfer);
    }
  }

  /**
   * Asks consensus for the transfer once its unit is quiet. Whoever may give the transfer up
   * decides that first: the other server can't be told any more that it is not to take over.
   */
  askWhenQuiet(unit: LedUnit): void {
    const transfer = this.#underWay.get(unit.unit);
    if (transfer === undefined || transfer.isAsked || !unit.quiet) return;
    invariant(isLeading(transfer), 'a transfer is asked for after its term of leadership');
    transfer.isAsked = true;
    unit.group.raft.transferLeadership(transfer.to);
  }

  /** After this the unit books again here, if this server still leads it. */
  cancel(unit: LedUnit): void {
    const transfer = this.#underWay.get(unit.unit);
    if (transfer === undefined) return;
    this.#end(transfer);
    // Consensus takes no proposals either while it waits for the next leader.
    if (isLeading(transfer)) unit.group.raft.transferLeadership(this.#self);
  }

  /** The unit's servers then elect a leader among themselves. */
  resign(unit: LedUnit): void {
    invariant(unit.group.raft.role === 'leader', 'a server resigns from what it does not lead');
    const transfer = this.#underWay.get(unit.unit);
    if (transfer !== undefined) this.#end(transfer);
    unit.group.raft.resign();
  }

  #end({ unit }: Transfer): void {
    this.#underWay.delete(unit.unit);
    unit.isPaused = false;
  }
}

function isLeading({ unit, term }: Transfer): boolean {
  const { raft } = unit.group;
  return raft.role === 'leader' && raft.term === term;
}
