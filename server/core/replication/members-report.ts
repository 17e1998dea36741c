import { isJoint } from '../../../consensus/membership.ts';
import type { LogPosition, Membership } from '../../../consensus/types.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { decodeJson, encodeJson } from '../json-words.ts';
import { RequestKind } from '../peers/messages.ts';
import type { Router, SentRequest } from '../peers/router.ts';
import type { RaftGroup } from './group.ts';

/**
 * A leader's report that `membership` was committed as of this log position. It stays true even if
 * the leader has been deposed, so it needs no ReadIndex round.
 */
export interface MembersReport extends LogPosition {
  readonly membership: Membership;
}

/**
 * Encodes the group's committed Raft membership with the current term and commit index, as JSON in
 * 32-bit words. Returns no words while the membership is changing. This server must be the serving
 * leader.
 */
export function reportMembers({ raft }: RaftGroup): Uint32Array {
  const { term, commit: index, membership } = raft;
  const isSettled = raft.isMembershipCommitted && !isJoint(membership);
  return encodeJson(isSettled ? ({ term, index, membership } satisfies MembersReport) : null);
}

/**
 * Requests Raft memberships from the leaders of units, with at most one request in flight per unit.
 */
export class MembersRequests {
  readonly #router: Router;
  readonly #open = new Map<number, SentRequest>();

  constructor(router: Router) {
    this.#router = router;
  }

  /**
   * Requests the unit's membership, unless a request is in flight. `done` is not called if the
   * membership is changing.
   */
  ask(unit: number, done: (report: MembersReport) => void): void {
    if (this.#open.has(unit)) return;
    const sent = this.#router.request(unit, RequestKind.members, NO_WORDS, (_, words) => {
      this.#open.delete(unit);
      const report = decodeJson(words) as MembersReport | null;
      if (report !== null) done(report);
    });
    this.#open.set(unit, sent);
  }

  cancelAll(): void {
    for (const sent of this.#open.values()) sent.cancel();
    this.#open.clear();
  }
}
