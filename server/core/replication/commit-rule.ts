import type { Membership } from '../../../consensus/types.ts';
import type { Topology } from '../topology.ts';

/** The part of a Raft membership that says whether a commit needs replicas in two cities. */
export type CommitRule = Pick<Membership, 'inTwoCities' | 'isWaived' | 'waiver'>;

/**
 * Whether `wanted` has a permission from the arbiter (tie-breaker) to commit in one city, with a
 * higher fencing token (`waiver`) than the group has used.
 */
export function isWaiverDue({ waiver = 0 }: CommitRule, wanted: CommitRule): boolean {
  return wanted.isWaived === true && (wanted.waiver ?? 0) > waiver;
}

/**
 * Returns the next change to whether a Raft group's commits need two cities, or null. Without an
 * arbiter (tie-breaker) the topology decides. With one, `wanted` does, and carries the arbiter's
 * fencing token (`waiver`). Two cities are required only once `isCaughtUp` says that both have
 * caught up, or commits would stall. Dropping to one city by the arbiter's permission is handled
 * elsewhere.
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
