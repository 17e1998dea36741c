import { isJoint, voterSetsOf, votes } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import { voterSetsOfPlacement } from '../placement/removal.ts';
import { type MembersView, nextMembers, nextVoters } from '../replication/next-members.ts';
import type { PlacementTopology, Topology } from '../topology.ts';
import type { ClusterHealth } from './change-refusal.ts';

export interface KnownMembers {
  /**
   * Returns the inputs for choosing the members of the cluster's metadata Raft group, if the
   * cluster had these servers.
   */
  membersView(topology: PlacementTopology): MembersView;
  /**
   * Returns the Raft memberships of the cluster's metadata group, and of each unit that is on all
   * servers.
   */
  memberships(): readonly Membership[];
}

/**
 * Collects the leader's view of the cluster's health, for checking an operator's change.
 * `membership` is that of the metadata Raft group, which this server must lead.
 */
export function clusterHealthOf(
  topology: Topology,
  membership: Membership,
  known: KnownMembers,
): ClusterHealth {
  // Servers that are catching up will become voters, so a change is in progress until then.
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
