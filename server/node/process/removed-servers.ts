import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { Placement } from '../../core/topology.ts';

interface GroupView {
  readonly leader: ServerId;
  readonly raft: { readonly membership: Pick<Membership, 'voters' | 'outgoing' | 'learners'> };
}

/**
 * Tracks the removed servers whose messages are ignored. A removed server's certificate stays
 * valid, and its machine may end up anywhere. But it still votes until its Raft groups have dropped
 * it, so it is ignored only once none needs it.
 */
export class RemovedServers {
  readonly #ignored = new Set<ServerId>();
  /**
   * Removed servers that no group needs any more. They have until the next `update` to finish their
   * clients' requests.
   */
  #leaving: readonly ServerId[] = [];

  has(server: ServerId): boolean {
    return this.#ignored.has(server);
  }

  /**
   * Call this regularly. A server in `removed` is ignored once 2 calls in a row find that no Raft
   * group needs it. A local group without a leader may be out of date, so it counts as needing
   * everyone. `placements` cover the units on other servers.
   */
  update(
    removed: readonly ServerId[],
    groups: readonly GroupView[],
    placements: readonly Placement[],
  ): void {
    const isNeeded = (id: ServerId) =>
      placements.some(({ servers, before = [] }) => [...servers, ...before].includes(id)) ||
      groups.some(({ leader, raft }) => {
        const { voters, outgoing, learners } = raft.membership;
        return leader === 0 || [leader, ...voters, ...outgoing, ...learners].includes(id);
      });
    const gone = removed.filter((id) => !this.has(id) && !isNeeded(id));
    for (const id of gone) if (this.#leaving.includes(id)) this.#ignored.add(id);
    this.#leaving = gone;
  }
}
