import { describe, expect, it } from 'vitest';
import { LEADER_BALANCE_STEADY_MS } from '../limits.ts';
import type { Topology } from '../topology.ts';
import { LeaderBalancer } from './leader-balancer.ts';
import { LeadershipTransfers, type LedUnit } from './leadership-transfers.ts';

const TOPOLOGY: Topology = {
  zones: [
    { name: 'hz1', city: 'hz', leaderWeight: 1 },
    { name: 'hz2', city: 'hz', leaderWeight: 0 },
  ],
  servers: [
    { id: 1, zone: 'hz1' },
    { id: 3, zone: 'hz2' },
  ],
  ledgers: [],
  units: 2,
};
const SELF = 2;
const PREFERRED = 1;
const OTHER = 3;
const TICK_MS = 5;

/**
 * Server 2 leads these units and server 1 should. `active` says whether consensus has heard server
 * 1 lately.
 */
function setUp() {
  const state = { nowMs: 10_000, active: true, match: 10, fit: true, votes: true };
  const moved: number[] = [];
  const targets: number[] = [];
  const units = [1, 2].map((unit) => {
    const group = {
      serving: true,
      raft: {
        role: 'leader',
        term: 1,
        get membership() {
          return { voters: state.votes ? [PREFERRED, SELF, OTHER] : [SELF, OTHER] };
        },
        status: () => ({
          lastIndex: 10,
          peers: [
            {
              id: PREFERRED,
              match: state.match,
              recentlyActive: state.active,
              voter: state.votes,
            },
            { id: OTHER, match: 10, recentlyActive: true, voter: true },
          ],
        }),
        transferLeadership: (to: number) => {
          targets.push(to);
          moved.push(unit);
          group.serving = false;
          group.raft.role = 'follower';
        },
      },
    };
    return { unit, group, isQuiet: true, isPaused: false } as unknown as LedUnit;
  });
  const transfers = new LeadershipTransfers(SELF);
  const balance = new LeaderBalancer({ self: SELF, transfers, isFit: () => state.fit });
  const run = (ms: number, each: () => void = () => {}, ending = false) => {
    for (const untilMs = state.nowMs + ms; state.nowMs < untilMs; state.nowMs += TICK_MS) {
      each();
      transfers.endDone();
      balance.step(state.nowMs, TOPOLOGY, units, ending);
    }
  };
  return { state, units, moved, targets, run };
}

describe('LeaderBalancer', () => {
  it('can pause a second unit only for an urgent transfer', () => {
    const { units, moved } = setUp();
    const transfers = new LeadershipTransfers(SELF);
    transfers.begin(units[0]!, PREFERRED);
    expect(() => transfers.begin(units[1]!, PREFERRED)).toThrow('overlaps another');
    expect(units[1]!.isPaused).toBe(false);
    transfers.begin(units[1]!, PREFERRED, true);
    expect(moved).toEqual([2]);
  });

  it('hands every unit over, though Raft resets its active peers every 300 ms', () => {
    const { state, moved, run } = setUp();
    run(LEADER_BALANCE_STEADY_MS + 2_000, () => {
      state.active = state.nowMs % 300 >= 50;
    });
    expect(moved).toEqual([1, 2]);
  });

  it('waits until the preferred server has been in touch for long enough', () => {
    const { state, moved, run } = setUp();
    run(LEADER_BALANCE_STEADY_MS - 500);
    run(300, () => {
      state.active = false;
    });
    state.active = true;
    run(LEADER_BALANCE_STEADY_MS - 500);
    expect(moved).toEqual([]);
    run(1_000);
    expect(moved).toEqual([1]);
  });

  it('lets a unit end what is under way before its leader changes: nothing is left unanswered', () => {
    const { units, moved, run } = setUp();
    const unit = units[0] as { isQuiet: boolean; isPaused: boolean };
    unit.isQuiet = false;
    run(200, () => {}, true);
    expect([unit.isPaused, moved]).toEqual([true, []]);
    unit.isQuiet = true;
    run(TICK_MS, () => {}, true);
    expect(moved).toEqual([1]);
  });

  it('asks nobody to take over in the step in which it cancels the transfer', () => {
    const { state, units, targets, run } = setUp();
    const unit = units[0] as { isQuiet: boolean };
    unit.isQuiet = false;
    run(200, () => {}, true);
    unit.isQuiet = true;
    state.fit = false;
    run(TICK_MS, () => {}, true);
    expect(targets).toEqual([SELF]);
  });

  it('never hands over to an unhealthy server', () => {
    const { state, moved, run } = setUp();
    state.fit = false;
    run(3 * LEADER_BALANCE_STEADY_MS);
    expect(moved).toEqual([]);
  });

  it('keeps a unit rather than hand it to an unhealthy server before shutdown', () => {
    const { state, units, moved, run } = setUp();
    state.fit = false;
    run(500, () => {}, true);
    expect(moved).toEqual([]);
    expect(units.some(({ isPaused }) => isPaused)).toBe(false);
  });

  it('transfers the leadership of all units at once before shutdown', () => {
    const { moved, run } = setUp();
    run(500, () => {}, true);
    expect(moved).toEqual([1, 2]);
  });

  it('waits for no learner before shutdown', () => {
    const { state, targets, run } = setUp();
    state.votes = false;
    run(100, () => {}, true);
    expect(targets).toEqual([OTHER, OTHER]);
  });

  it('backs off exponentially between failed hand-overs', () => {
    const { units, run } = setUp();
    let heldMs = 0;
    for (const unit of units) unit.group.raft.transferLeadership = () => undefined;
    const count = () => {
      if (units.some(({ isPaused }) => isPaused)) heldMs += TICK_MS;
    };
    run(20_000, count, true);
    expect(heldMs).toBeGreaterThan(1_000);
    expect(heldMs).toBeLessThan(3_000);
  });

  it('cancels a failed hand-over in Raft too, which would otherwise keep refusing proposals', () => {
    const { state, units, run } = setUp();
    const targets: number[] = [];
    for (const { group } of units) {
      group.raft.transferLeadership = (to) => {
        targets.push(to);
        return undefined;
      };
    }
    run(100, () => {}, true);
    state.fit = false;
    run(TICK_MS, () => {}, true);
    expect(targets).toEqual([PREFERRED, SELF]);
  });

  it('never hands over to a server that is far behind', () => {
    const { state, moved, run } = setUp();
    state.match = -100;
    run(3 * LEADER_BALANCE_STEADY_MS);
    expect(moved).toEqual([]);
  });
});
