import { isJoint, isMember } from '../membership.ts';
import type { Cluster } from './cluster.ts';
import { encode } from './node.ts';

/** The maximum number of terms that the group may need after all faults have ended. */
const CALM_TERMS = 6;

/**
 * Checks liveness after all faults have ended: one leader within a few terms, no joint membership,
 * no member still recovering, and a new entry applied everywhere.
 */
export function checkRecovered(cluster: Cluster, highestTerm: number): void {
  const leader = cluster.leader();
  if (leader === 0) throw new Error('no leader after healing');
  const { term, membership } = cluster.status(leader);
  if (term > highestTerm + CALM_TERMS)
    throw new Error(`healing took terms ${highestTerm} to ${term}`);
  if (isJoint(membership)) throw new Error('a joint change is not left after healing');
  const proposed = cluster.node(leader).raft.propose(encode('last'));
  if ('refused' in proposed) throw new Error(`refused after healing: ${proposed.refused}`);
  cluster.tick(40);
  for (const node of cluster.nodes.filter(({ id }) => isMember(membership, id))) {
    const status = node.status();
    if (status.term !== term)
      throw new Error(`server ${node.id} moved to term ${status.term} in calm`);
    if (status.applied !== proposed.index)
      throw new Error(`server ${node.id} stays at ${status.applied}`);
    if (status.recovery !== null) throw new Error(`server ${node.id} is not whole`);
  }
}
