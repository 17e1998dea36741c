import type { ServerId } from '../../../consensus/types.ts';
import type { Group } from './group.ts';

/**
 * How long a replica waits for silent peers: a leader long enough to hear a majority, a follower as
 * long as its leader needs.
 */
export function setAdaptiveTimeout(
  self: ServerId,
  groups: readonly Group[],
  adaptiveTicksOf: (peer: ServerId) => number,
): void {
  for (const { raft, leader } of groups) {
    if (leader !== self) raft.setAdaptiveTimeout(leader === 0 ? 0 : adaptiveTicksOf(leader));
    else {
      const others = raft.membership.voters.filter((server) => server !== self);
      const patience = others.map(adaptiveTicksOf).sort((a, b) => a - b);
      raft.setAdaptiveTimeout(patience[(patience.length - 1) >> 1] ?? 0);
    }
  }
}
