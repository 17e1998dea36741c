import type { Membership } from '../../../consensus/types.ts';
import type { Topology } from '../topology.ts';

/** The part of a membership that says whether commits need two cities. */
export type CommitRule = Pick<Membership, 'inTwoCities' | 'isWaived' | 'waiver'>;

/** True if the group is to go on in one city under `wanted`, and has not used that waiver yet. */
export function isWaiverDue({ waiver = 0 }: CommitRule, wanted: CommitRule): boolean {
  return wanted.isWaived === true && (wanted.waiver ?? 0) > waiver;
}

/**
 * The next change of a group's rule that is no waiver, or null. Without an arbiter the layout decides
 * it. With one, `wanted` does: for a unit that is the membership of the registry's group.
 *
 * Commits would stand still if they needed a second city before that is level, which `isLevel` tells.
 */
export function nextRule(
  { layout }: Topology,
  present: CommitRule,
  wanted: CommitRule,
  isLevel: () => boolean,
): { readonly inTwoCities: boolean; readonly waiver: number } | null {
  const { waiver = 0 } = wanted;
  // A leader that lags behind the registry must not undo what a better informed one has done.
  if (waiver < (present.waiver ?? 0)) return null;
  // The far server never waives. It leaves the number to a leader that can, unless the arbiter goes.
  if (isWaiverDue(present, wanted) && layout?.arbiter?.next === undefined) return null;
  const has = present.inTwoCities === true;
  const mayTakeUp = layout?.arbiter === undefined || wanted.inTwoCities === true;
  const inTwoCities = layout?.survives === 'city' && (has || (mayTakeUp && isLevel()));
  return inTwoCities === has && waiver === (present.waiver ?? 0) ? null : { inTwoCities, waiver };
}
