import { membersOf } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { SiteOf, Topology } from '../topology.ts';

/**
 * Whether no commit can have been made without this server. All `memberships` must require two
 * cities, and all other servers must be in a single city: a second server in this one's city could
 * have acknowledged in its place.
 * False with an arbiter (tie-breaker), which may have let one city commit alone. Also false if the
 * groups have different fencing tokens (`waiver`) from a removed arbiter, because a lagging group
 * may still have committed in one city.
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
