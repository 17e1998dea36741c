import { isJoint, voterSetsOf, votes } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import { voterSetsOfPlacement } from '../placement/removal.ts';
import { type MembersView, nextMembers, nextVoters } from '../replication/next-members.ts';
import type { Places, Topology } from '../topology.ts';
import type { ClusterHealth } from './change-refusal.ts';

export interface KnownMembers {
  /** How the members of the registry's group are chosen if the cluster has these servers. */
  membersView(topology: Places): MembersView;
  /** The registry's group, and each unit that is on all servers, has its membership here. */
  memberships(): readonly Membership[];
}

/** `membership` is that of the registry's group, which this server must lead. */
export function clusterHealthOf(
  topology: Topology,
  membership: Membership,
  known: KnownMembers,
): ClusterHealth {
  // Servers that are catching up will vote, so a change is under way until then.
  const viewOf = (servers: Topology['servers']) => {
    const view = known.membersView({ ...topology, servers });
    return { ...view, isCaughtUp: (id: ServerId) => !view.isAway(id) };
  };
  const view = viewOf(topology.servers);
  const placed = (topology.layout?.placements ?? []).flatMap(voterSetsOfPlacement);
  return {
    isHeard: view.isHeard,
    settled: !isJoint(membership) && nextMembers(membership, view) === null,
    isWaived: membership.isWaived === true,
    mayVote: (server) => votes(membership, server),
    voterSets: [...known.memberships().flatMap(voterSetsOf), ...placed],
    votersAmong: (servers) => nextVoters(membership.voters, viewOf(servers)),
  };
}
