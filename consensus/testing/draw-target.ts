import { isMember, type MembershipTarget, NO_MEMBERS } from '../membership.ts';
import type { Membership, ServerId } from '../types.ts';

/**
 * Draws a random membership change. A new voter is always a learner first, because it may need a
 * snapshot to get the entry that makes it a voter, and no snapshot lists it before that entry is
 * committed.
 */
export function drawTarget(
  { voters, outgoing, learners }: Membership,
  servers: readonly ServerId[],
  below: (limit: number) => number,
): MembershipTarget {
  const others = servers.filter(
    (id) => !isMember({ ...NO_MEMBERS, voters, outgoing, learners }, id),
  );
  const any = (ids: readonly number[]) => ids.slice(below(ids.length)).slice(0, 1);
  const without = (ids: readonly number[], gone: readonly number[]) =>
    ids.filter((id) => !gone.includes(id));
  const [other, learner, voter] = [any(others), any(learners), any(voters)];
  switch (below(7)) {
    // Adds a learner.
    case 0:
    case 1:
      return { voters, learners: [...learners, ...other] };
    // Promotes a learner.
    case 2:
      return { voters: [...voters, ...learner], learners: without(learners, learner) };
    // Removes a voter.
    case 3:
      return { voters: without(voters, voter), learners };
    // Demotes a voter.
    case 4:
      return { voters: without(voters, voter), learners: [...learners, ...voter] };
    // Puts a learner in a voter's place.
    case 5:
      return {
        voters: [...without(voters, voter), ...learner],
        learners: without(learners, learner),
      };
    default: {
      const chosen = [...voters, ...learners].filter(() => below(3) > 0);
      const left = servers.filter((id) => !chosen.includes(id));
      return { voters: chosen, learners: left.filter(() => below(2) === 0) };
    }
  }
}
