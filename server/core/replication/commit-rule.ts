import type { Membership } from '../../../consensus/types.ts';
import type { Topology } from '../topology.ts';

/** The part of a Raft membership that says whether a commit needs replicas in two cities. */
export type CommitRule = Pick<Membership, 'inTwoCities' | 'isWaived' | 'waiver'>;

/**
 * Whether a Raft group should now switch to committing in one city alone. It should if the `wanted`
 * rule has the tie-breaker's permission for that, and the permission is new: its fencing token
 * (`waiver`) is above the group's.
 */
export function isWaiverDue({ waiver = 0 }: CommitRule, wanted: CommitRule): boolean {
  return wanted.isWaived === true && (wanted.waiver ?? 0) > waiver;
}

/**
 * Returns the next change to a Raft group's rule that commits need two cities, or null if none is
 * due. The topology says whether the rule is desired. It is turned on only once `isCaughtUp` says
 * that both cities have caught up, or commits would stall.
 * If the cluster has a tie-breaker (arbiter), `wanted` must ask for the rule too, and supplies the
 * fencing token (`waiver`). Suspending the rule during an outage is not done here, but by
 * `Raft.waive`.
 */
export function nextRule(
  { layout }: Topology,
  current: CommitRule,
  wanted: CommitRule,
  isCaughtUp: () => boolean,
): { readonly inTwoCities: boolean; readonly waiver: number } | null {
  const { waiver = 0 } = wanted;
  // A leader with a stale registry must not undo what a better informed one has done.
  if (waiver < (current.waiver ?? 0)) return null;
  // The remote server never waives. It leaves the waiver to a leader that can, unless the arbiter
  // is being removed.
  if (isWaiverDue(current, wanted) && layout?.arbiter?.next === undefined) return null;
  const has = current.inTwoCities === true;
  const mayAdopt = layout?.arbiter === undefined || wanted.inTwoCities === true;
  const inTwoCities = layout?.survives === 'city' && (has || (mayAdopt && isCaughtUp()));
  return inTwoCities === has && waiver === (current.waiver ?? 0) ? null : { inTwoCities, waiver };
}
