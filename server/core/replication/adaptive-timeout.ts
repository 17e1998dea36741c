import type { ServerId } from '../../../consensus/types.ts';
import type { RaftGroup } from './group.ts';

/**
 * Extends each group's Raft timeouts for peers that are known to pause, to avoid needless
 * elections. `adaptiveTicksOf` returns a peer's extra ticks. A follower adds its leader's; a leader
 * adds as many as it needs to hear a majority.
 */
export function setAdaptiveTimeout(
  self: ServerId,
  groups: readonly RaftGroup[],
  adaptiveTicksOf: (peer: ServerId) => number,
): void {
  for (const { raft, leader } of groups) {
    if (leader !== self) raft.setAdaptiveTimeout(leader === 0 ? 0 : adaptiveTicksOf(leader));
    else {
      const others = raft.membership.voters.filter((server) => server !== self);
      const ticks = others.map(adaptiveTicksOf).sort((a, b) => a - b);
      raft.setAdaptiveTimeout(ticks[(ticks.length - 1) >> 1] ?? 0);
    }
  }
}
