import { membersOf } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { SiteOf, Topology } from '../topology.ts';

/**
 * True if no commit can have been made without this server. All of these memberships must ask for two
 * cities, and all other servers must stand in a single one: a second server beside this one could
 * have acknowledged in its place.
 *
 * With an arbiter only its records can tell (arbiter/claim.ts). After one was dropped, a group whose
 * waiver lags behind the others' may have gone on alone meanwhile.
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
