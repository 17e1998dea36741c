import { voterSetsOf } from '../../../consensus/membership.ts';
import { isQuorum, quorumReachedInZones } from '../../../consensus/quorum.ts';
import type { Membership } from '../../../consensus/types.ts';
import type { VoterCandidate } from './voters.ts';

/**
 * True if, by the counting of consensus itself, the other zones can elect a leader and commit after
 * the loss of any one zone.
 */
export function survivesAnyZone(
  membership: Membership,
  servers: readonly VoterCandidate[],
): boolean {
  const zones = [...new Set(servers.map(({ zone }) => zone))];
  const zoneOf = (id: number) => zones.indexOf(servers.find((server) => server.id === id)!.zone);
  const sets = voterSetsOf(membership);
  return zones.every((_, lost) => {
    const isLeft = (id: number) => zoneOf(id) !== lost;
    return (
      isQuorum(sets, isLeft) && quorumReachedInZones(sets, (id) => Number(isLeft(id)), zoneOf) > 0
    );
  });
}
