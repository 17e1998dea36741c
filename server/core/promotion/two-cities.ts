import { membersOf } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { SiteOf, Topology } from '../topology.ts';

/**
 * Whether every commit needed this server's acknowledgement, so that a failover to it loses
 * nothing. That is so if all Raft groups (`memberships`) commit only with replicas in two cities,
 * and all other servers are in one city.
 * An arbiter (tie-breaker) can let that city commit alone, so the result is false if there is one.
 * It is also false if the groups differ in the fencing token (`waiver`) that a removed arbiter
 * left, because a lagging group may still have committed alone.
 */
export function hasEveryCommit(
  self: ServerId,
  memberships: readonly Membership[],
  { servers, layout }: Pick<Topology, 'servers' | 'layout'>,
  siteOf: SiteOf,
): boolean {
  if (layout?.arbiter !== undefined) return false;
  if (!memberships.every(({ inTwoCities }) => inTwoCities)) return false;
  if (new Set(memberships.map(({ waiver }) => waiver)).size > 1) return false;
  const all = new Set([...servers.map(({ id }) => id), ...memberships.flatMap(membersOf)]);
  const cities = new Set([...all].filter((id) => id !== self).map((id) => siteOf(id)?.city));
  return cities.size === 1 && !cities.has(undefined);
}
