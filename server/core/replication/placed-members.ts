import { isMember } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import { isSameSet, without } from '../placement/lists.ts';

/**
 * The servers that are assigned to hold a unit's replicas, and their state as its leader sees it.
 */
export interface PlacedView {
  readonly voters: readonly ServerId[];
  /** All servers that should have a replica. Those that are not in `voters` are learners. */
  readonly holders: readonly ServerId[];
  readonly isCaughtUp: (server: ServerId) => boolean;
  /** Whether enough of these voters are reachable to commit right now. */
  readonly canAgree: (voters: readonly ServerId[]) => boolean;
}

/**
 * Returns the next membership on the way to a unit's placement, or null if no change is needed or
 * possible now. A new server joins as a learner. Once it has caught up, it replaces the old voter
 * in one joint-consensus change, so that the two never count in one majority.
 */
export function nextPlacedMembers(
  membership: Membership,
  view: PlacedView,
): Pick<Membership, 'voters' | 'learners'> | null {
  const { voters, learners } = membership;
  const areLearning = view.holders.every((id) => isMember(membership, id));
  const areCaughtUp = areLearning && without(view.voters, voters).every(view.isCaughtUp);
  const next = areCaughtUp && view.canAgree(view.voters) ? view.voters : voters;
  const others = without(view.holders, next);
  return isSameSet(next, voters) && isSameSet(others, learners)
    ? null
    : { voters: next, learners: others };
}
