import type { Membership } from '../../../consensus/types.ts';
import type { Topology } from '../topology.ts';

/** The part of a Raft membership that says whether a commit needs replicas in two cities. */
export type CommitRule = Pick<Membership, 'inTwoCities' | 'isWaived' | 'waiver'>;

/**
 * Whether `wanted` has a waiver (the arbiter's permission to commit in one city) that the group has
 * not used yet.
 */
export function isWaiverDue({ waiver = 0 }: CommitRule, wanted: CommitRule): boolean {
  return wanted.isWaived === true && (wanted.waiver ?? 0) > waiver;
}

/**
 * Returns the next change to a group's commit rule (one city or two), or null. Using a waiver is
 * handled elsewhere. Without an arbiter the layout decides. With one, `wanted` does, which for a
 * ledger unit is the membership of the registry's group. Two cities are required only once
 * `isCaughtUp` says that both have caught up, or commits would stall.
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
  const mayTakeUp = layout?.arbiter === undefined || wanted.inTwoCities === true;
  const inTwoCities = layout?.survives === 'city' && (has || (mayTakeUp && isCaughtUp()));
  return inTwoCities === has && waiver === (current.waiver ?? 0) ? null : { inTwoCities, waiver };
}
