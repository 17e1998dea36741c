/** A read-only view of a replica's state. */
import { isVoter, ownTermCommitted, type RaftCore } from './core.ts';
import type { ProgressState } from './progress.ts';
import type { LogPosition, Membership, RaftRole, ServerId } from './types.ts';

export interface PeerStatus {
  readonly id: ServerId;
  readonly match: number;
  readonly next: number;
  readonly state: ProgressState;
  readonly recentlyActive: boolean;
  /** Whether the peer is a voter. False for learners, and for members that are being removed. */
  readonly voter: boolean;
}

export interface RecoveryStatus {
  /**
   * The upper bound of the log before it lost entries. The replica votes only for logs that reach
   * it, and for none if it is null (unknown).
   */
  readonly held: LogPosition | null;
  /**
   * The index up to which the log must be durable for the recovery to end. 0 until the current
   * leader has set it.
   */
  readonly goal: number;
}

export interface RaftStatus {
  readonly role: RaftRole;
  readonly term: number;
  /** The server voted for in this term, or 0. */
  readonly vote: ServerId;
  readonly leader: ServerId;
  readonly commit: number;
  readonly applied: number;
  readonly lastIndex: number;
  /**
   * Whether this replica leads and has committed an entry of its own term. Only then does it know
   * everything that is committed, and may serve reads.
   */
  readonly ownTermCommitted: boolean;
  /** The server that leadership is being transferred to, or 0. */
  readonly transferee: ServerId;
  /** The membership in force: the latest one in the log, committed or not. */
  readonly membership: Membership;
  readonly membershipIndex: number;
  /**
   * The recovery state while this replica may be missing entries that it once acknowledged, and
   * otherwise null.
   */
  readonly recovery: RecoveryStatus | null;
  /** On a leader, the progress of all members by id, itself included. Empty in other roles. */
  readonly peers: readonly PeerStatus[];
}

export function statusOf(core: RaftCore): RaftStatus {
  const peers = core.progress.map(({ id, match, next, state, recentlyActive }) => ({
    id,
    match,
    next,
    state,
    recentlyActive: recentlyActive || id === core.self,
    voter: isVoter(core, id),
  }));
  return {
    role: core.role,
    term: core.term,
    vote: core.vote,
    leader: core.leader,
    commit: core.log.commit,
    applied: core.log.applied,
    lastIndex: core.log.lastIndex(),
    ownTermCommitted: ownTermCommitted(core),
    transferee: core.transferee,
    membership: core.log.membership,
    membershipIndex: core.log.membershipIndex,
    recovery: recoveryStatus(core),
    peers,
  };
}

function recoveryStatus({ recovery, term }: RaftCore): RecoveryStatus | null {
  if (recovery === null) return null;
  const { held, index } = recovery;
  return { held, goal: recovery.term === term ? index : 0 };
}
