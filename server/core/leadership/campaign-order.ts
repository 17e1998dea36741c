import { votersOf } from '../../../consensus/membership.ts';
import type { ServerId } from '../../../consensus/types.ts';
import { CAMPAIGN_REMOTE_MS, CAMPAIGN_STEP_MS } from '../limits.ts';
import type { RaftGroup } from '../replication/group.ts';
import { isRemote, preferredLeader, type Topology } from '../topology.ts';

/**
 * Staggers the elections after a leader's process is known to have died: the first voter in order
 * campaigns at once, and each further one only if there is still no leader. Simultaneous campaigns
 * would split the vote, and cost a whole election timeout.
 */
export class CampaignOrder {
  /** Scheduled campaigns, in the order of the groups. */
  #waiting: { readonly group: RaftGroup; readonly dueMs: number }[] = [];
  #down: readonly ServerId[] = [];

  /**
   * Schedules this server's campaigns in the groups that `down` led. Call it before the groups
   * forget that leader.
   */
  serverDown(
    nowMs: number,
    self: ServerId,
    down: ServerId,
    topology: Topology,
    groups: readonly RaftGroup[],
  ): void {
    this.#down = [...this.#down.filter((id) => id !== down), down];
    for (const group of groups) {
      // Learners don't campaign, so they get no position in the order.
      const able = votersOf(group.raft.membership).filter((id) => !this.#down.includes(id));
      if (group.leader !== down || !able.includes(self)) continue;
      const waitMs = campaignDelayMs(self, group.unit, topology, able);
      this.#waiting.push({ group, dueMs: nowMs + waitMs });
    }
  }

  serverUp(server: ServerId): void {
    this.#down = this.#down.filter((id) => id !== server);
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /**
   * Removes the campaigns that are due, and returns those groups among them that still have no
   * leader.
   */
  due(nowMs: number): RaftGroup[] {
    if (this.#waiting.length === 0) return [];
    const due = this.#waiting.filter(({ dueMs }) => dueMs <= nowMs);
    this.#waiting = this.#waiting.filter(({ dueMs }) => dueMs > nowMs);
    return due.flatMap(({ group }) => (group.leader === 0 ? [group] : []));
  }
}

/**
 * Returns this server's delay before it campaigns. The unit's preferred leader goes first, then the
 * other servers of the leading city, then the remote ones.
 */
function campaignDelayMs(
  self: ServerId,
  unit: number,
  topology: Topology,
  able: readonly ServerId[],
): number {
  const order = topology.servers
    .map(({ id }) => id)
    .filter((id) => able.includes(id) && isRemote(topology, id) === isRemote(topology, self));
  const preferred = preferredLeader(topology, unit);
  // The order rotates with the unit, so that one server doesn't inherit all units.
  const rotated = [...order.slice(unit % order.length), ...order.slice(0, unit % order.length)];
  const ranked = rotated.includes(preferred)
    ? [preferred, ...rotated.filter((id) => id !== preferred)]
    : rotated;
  const firstMs = isRemote(topology, self) ? CAMPAIGN_REMOTE_MS : 0;
  return firstMs + Math.max(0, ranked.indexOf(self)) * CAMPAIGN_STEP_MS;
}
