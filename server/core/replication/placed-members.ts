import { isMember } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import { isSameSet, without } from '../placement/lists.ts';

/** The registry has given a unit these servers, and its leader sees them so. */
export interface PlacedView {
  readonly voters: readonly ServerId[];
  /** The voters are among the holders. The other holders follow without a vote. */
  readonly holders: readonly ServerId[];
  readonly isCaughtUp: (server: ServerId) => boolean;
  /** True if these voters could commit right now. */
  readonly canAgree: (voters: readonly ServerId[]) => boolean;
}

/**
 * The next step towards a unit's placement, or null if there is none now. A new server learns first.
 * It then takes the old one's vote in one joint step, so that the two never count in one majority,
 * and the old one stays until the new one is level.
 */
export function nextPlacedMembers(
  membership: Membership,
  view: PlacedView,
): Pick<Membership, 'voters' | 'learners'> | null {
  const { voters, learners } = membership;
  const areLearning = view.holders.every((id) => isMember(membership, id));
  const areLevel = areLearning && without(view.voters, voters).every(view.isCaughtUp);
  const next = areLevel && view.canAgree(view.voters) ? view.voters : voters;
  const others = without(view.holders, next);
  return isSameSet(next, voters) && isSameSet(others, learners)
    ? null
    : { voters: next, learners: others };
}
