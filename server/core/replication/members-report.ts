import { isJoint } from '../../../consensus/membership.ts';
import type { LogPosition, Membership } from '../../../consensus/types.ts';
import { decodeJson, encodeJson } from '../json-words.ts';
import { RequestKind } from '../peers/messages.ts';
import type { Router, SentRequest } from '../peers/router.ts';
import type { Group } from './group.ts';

/**
 * A leader says that these members were committed at this place of the log. That stays true if the
 * leader was deposed meanwhile, so no majority has to confirm it.
 */
export interface MembersReport extends LogPosition {
  readonly membership: Membership;
}

const NO_WORDS = new Uint32Array(0);

/** The group must be serving. While its members change there is no report. */
export function reportMembers({ raft }: Group): Uint32Array {
  const { term, commit: index, membership } = raft;
  const isSettled = raft.isMembershipCommitted && !isJoint(membership);
  return encodeJson(isSettled ? ({ term, index, membership } satisfies MembersReport) : null);
}

/** Asks the leaders of units for their members, each unit once at a time. */
export class MembersQuestions {
  readonly #router: Router;
  readonly #open = new Map<number, SentRequest>();

  constructor(router: Router) {
    this.#router = router;
  }

  /** `done` is not called while the unit's members change. */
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
