import { invariant } from '../../../consensus/invariant.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { RaftGroup } from '../replication/group.ts';

/**
 * A local Raft replica, as seen by the code that moves leadership between servers. It belongs to a
 * shard of the ledger (unit), or to the cluster's metadata group.
 */
export interface LedUnit {
  readonly unit: number;
  readonly group: RaftGroup;
  /** Whether no request is in flight that a change of leader would leave unanswered. */
  readonly isQuiet: boolean;
  /**
   * Whether the replica has stopped proposing entries because its leadership is being transferred.
   * Only LeadershipTransfers sets it.
   */
  isPaused: boolean;
  /**
   * Whether the peer is a safe next leader: its applied state has matched this replica's, or the
   * two can't be compared. Absent for the cluster's metadata group, which doesn't compare states.
   */
  trusts?(peer: ServerId): boolean;
}

interface LeaderTransfer {
  readonly unit: LedUnit;
  readonly to: ServerId;
  /**
   * The term in which the transfer began. The transfer is complete once this server no longer leads
   * in that term.
   */
  readonly term: number;
  isRequested: boolean;
}

/**
 * Carries out Raft leadership transfers, and pauses the unit meanwhile. All transfers go through
 * this class, so a paused unit always resumes once its transfer completes or is cancelled.
 */
export class LeadershipTransfers {
  readonly #self: ServerId;
  /** The transfers in progress, by unit. */
  readonly #underWay = new Map<number, LeaderTransfer>();

  constructor(self: ServerId) {
    this.#self = self;
  }

  /** Returns the server to which the unit's leadership is being transferred, or 0. */
  targetOf(unit: LedUnit): ServerId {
    return this.#underWay.get(unit.unit)?.to ?? 0;
  }

  /**
   * Pauses the unit and starts a transfer to `to`. An urgent transfer doesn't wait for the requests
   * in flight, so some of them must be retried.
   */
  begin(unit: LedUnit, to: ServerId, isUrgent = false): void {
    invariant(to !== 0 && to !== this.#self, 'leadership is moved to itself or nobody');
    invariant(
      isUrgent || this.#underWay.size === 0,
      'a planned leadership transfer overlaps another',
    );
    const { term } = unit.group.raft;
    unit.isPaused = true;
    this.#underWay.set(unit.unit, { unit, to, term, isRequested: isUrgent });
    if (isUrgent) unit.group.raft.transferLeadership(to);
  }

  /**
   * Ends the leadership transfers that have completed, and unpauses their replicas. Call it first
   * in each of the server's periodic checks.
   */
  endDone(): void {
    for (const transfer of this.#underWay.values()) {
      if (!isLeading(transfer)) this.#end(transfer);
    }
  }

  /**
   * Tells Raft to carry out the leadership transfer that `begin` has prepared, but only if no
   * requests are in flight; otherwise call it again later. Decide on cancelling before this call,
   * because the target can't be stopped from taking over afterwards.
   */
  requestWhenQuiet(unit: LedUnit): void {
    const transfer = this.#underWay.get(unit.unit);
    if (transfer === undefined || transfer.isRequested || !unit.isQuiet) return;
    invariant(isLeading(transfer), 'a leadership transfer is requested after its term');
    transfer.isRequested = true;
    unit.group.raft.transferLeadership(transfer.to);
  }

  /**
   * Cancels the unit's transfer, if any. The unit then accepts writes again, if this server still
   * leads it.
   */
  cancel(unit: LedUnit): void {
    const transfer = this.#underWay.get(unit.unit);
    if (transfer === undefined) return;
    this.#end(transfer);
    // Raft also refuses proposals during a transfer. A transfer to oneself cancels it.
    if (isLeading(transfer)) unit.group.raft.transferLeadership(this.#self);
  }

  /** Steps down as the unit's leader without a successor, so that its servers hold an election. */
  resign(unit: LedUnit): void {
    invariant(unit.group.raft.role === 'leader', 'a server resigns a unit it does not lead');
    const transfer = this.#underWay.get(unit.unit);
    if (transfer !== undefined) this.#end(transfer);
    unit.group.raft.resign();
  }

  #end({ unit }: LeaderTransfer): void {
    this.#underWay.delete(unit.unit);
    unit.isPaused = false;
  }
}

function isLeading({ unit, term }: LeaderTransfer): boolean {
  const { raft } = unit.group;
  return raft.role === 'leader' && raft.term === term;
}
