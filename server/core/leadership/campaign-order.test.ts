import { describe, expect, it } from 'vitest';
import { votersOnly } from '../../../consensus/membership.ts';
import { CAMPAIGN_REMOTE_MS, CAMPAIGN_STEP_MS } from '../limits.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { Topology } from '../topology.ts';
import { CampaignOrder } from './campaign-order.ts';

const TOPOLOGY: Topology = {
  zones: [
    { name: 'hz1', city: 'hz', leaderWeight: 1 },
    { name: 'hz2', city: 'hz', leaderWeight: 1 },
    { name: 'sh1', city: 'sh', leaderWeight: 0 },
  ],
  servers: [
    { id: 1, zone: 'hz1' },
    { id: 2, zone: 'hz2' },
    { id: 3, zone: 'sh1' },
  ],
  ledgers: [],
  units: 2,
};
/** By preferredLeader server 2 should lead unit 1, and server 1 unit 2. */
const UNIT = 1;

/** When a server campaigns after another's death, in ms, or null if it never does. */
function campaignsAfterMs(
  self: number,
  down: readonly number[],
  leaderAt: (ms: number) => number = () => 0,
  voters: readonly number[] = [1, 2, 3],
): number | null {
  let campaignedMs: number | null = null;
  const leader = { id: down.at(-1)! };
  const group = {
    unit: UNIT,
    raft: { membership: votersOnly(voters) },
    get leader() {
      return leader.id;
    },
  } as unknown as RaftGroup;
  const order = new CampaignOrder();
  for (const id of down) order.serverDown(0, self, id, TOPOLOGY, [group]);
  for (let nowMs = 0; nowMs < 1_000; nowMs += 5) {
    leader.id = leaderAt(nowMs);
    if (order.due(nowMs).length > 0) campaignedMs ??= nowMs;
  }
  return campaignedMs;
}

describe('the death of a leader', () => {
  it('makes the other server of the city campaign at once, the remote one later', () => {
    expect(campaignsAfterMs(1, [2])).toBe(0);
    expect(campaignsAfterMs(3, [2])).toBe(CAMPAIGN_REMOTE_MS);
  });

  it('makes the unit’s preferred server campaign first if both servers of the city are alive', () => {
    expect(campaignsAfterMs(2, [3])).toBe(0);
    expect(campaignsAfterMs(1, [3])).toBe(CAMPAIGN_STEP_MS);
  });

  it('lets nobody wait for a server that is dead too', () => {
    expect(campaignsAfterMs(1, [2, 3])).toBe(0);
  });

  it('nor for a learner, which does not campaign itself', () => {
    const campaigns = (self: number) => campaignsAfterMs(self, [3], () => 0, [1, 3]);
    expect([campaigns(1), campaigns(2)]).toEqual([0, null]);
  });

  it('starts no campaign where another has won meanwhile', () => {
    expect(campaignsAfterMs(3, [2], (ms) => (ms < 50 ? 0 : 1))).toBeNull();
  });

  it('concerns only the units that it led', () => {
    const raft = { membership: votersOnly([1, 2, 3]) };
    const other = { unit: UNIT, raft, leader: 1 } as unknown as RaftGroup;
    const order = new CampaignOrder();
    order.serverDown(0, 3, 2, TOPOLOGY, [other]);
    expect(order.due(1_000)).toEqual([]);
  });
});
