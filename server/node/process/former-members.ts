import type { Membership, ServerId } from '../../../consensus/types.ts';
import type { Placement } from '../../core/topology.ts';

interface GroupView {
  readonly leader: ServerId;
  readonly raft: { readonly membership: Pick<Membership, 'voters' | 'outgoing' | 'learners'> };
}

/**
 * A removed server's certificate stays valid, and its machine may end up anywhere. So nothing that
 * it says is heard any more, once no group needs it: it votes until its groups have let it go.
 */
export class FormerMembers {
  readonly #former = new Set<ServerId>();
  /** These get the time until the next look to finish what their clients have asked. */
  #leaving: readonly ServerId[] = [];

  has(server: ServerId): boolean {
    return this.#former.has(server);
  }

  /**
   * A replica without a leader may lag, and not know whom its group still needs. Only the placements
   * tell of units that are held elsewhere.
   */
  look(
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
    for (const id of gone) if (this.#leaving.includes(id)) this.#former.add(id);
    this.#leaving = gone;
  }
}
