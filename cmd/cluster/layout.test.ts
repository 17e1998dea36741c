import { expect, it } from 'vitest';
import type { Placement, Topology } from '../../client/index.ts';
import { unitPlacements } from '../../tools/cluster/unit-placements.ts';
import { isHealthy } from '../../tools/health/health.ts';
import { layoutReport } from './layout-text.ts';
import { movesLeft } from './unit-moves.ts';

const CITIES = { hz1: 'hangzhou', hz2: 'hangzhou', sh1: 'shanghai', sh2: 'shanghai' };

/** Makes the answers of four servers about one unit, which server 1 leads. */
function views(placement: Partial<Placement>, voters: number[], more: Partial<Topology> = {}) {
  const replica = (id: number) => ({
    hasCopy: true,
    role: id === 1 ? 'leader' : 'follower',
    leaderServerId: 1,
    voters,
  });
  const none = { hasCopy: false, role: 'none', leaderServerId: 0, voters: [] };
  const idle = { term: 1, commitIndex: 9, appliedIndex: 9, differsIndex: 0, standstill: '' };
  return [1, 2, 3, 4].map((serverId) => ({
    serverId,
    registryLeaderServerId: 1,
    zones: Object.entries(CITIES).map(([name, city]) => ({ name, city })),
    servers: Object.keys(CITIES).map((zone, i) => ({ id: i + 1, zone })),
    keepers: [1, 3],
    copies: 3,
    survives: 'zone',
    refusedPeers: [],
    auditTroubles: [],
    units: [
      {
        id: 1,
        placement: { servers: voters, zones: [], before: [], goal: [], ...placement },
        learners: [],
        standbys: [],
        ...idle,
        ...(voters.includes(serverId) ? replica(serverId) : none),
      },
    ],
    ...more,
  })) as unknown as Topology[];
}

const answers = (all: Topology[]) => all.map((topology) => ({ address: '', topology }));
const look = (all: Topology[]) => ({ registry: all[0]!, views: all, units: unitPlacements(all) });

it('a server without units is healthy while it hears the registry', () => {
  expect(isHealthy(answers(views({}, [1, 2, 3])))).toBe(true);
  expect(isHealthy(answers(views({}, [1, 2, 3], { registryLeaderServerId: 0 })))).toBe(false);
});

it("warns of too few replicas, and of 'survive city' with only two cities", () => {
  const all = views({}, [1, 2, 3]);
  expect(layoutReport(all).warnings).toEqual([]);
  expect(layoutReport(all.slice(0, 3)).warnings).toEqual([]);
  expect(layoutReport(all.slice(0, 2)).warnings.join()).toContain('unit 1: fewer than 3 replicas');
  expect(layoutReport(views({}, [1, 2, 3], { survives: 'city' })).warnings.join()).toContain(
    'may stop the bank until operators decide',
  );
});

it('a move is awaited from before the servers learn of it until the old replica has left', () => {
  const moves = [{ unitId: 1, fromServerIds: [1, 2, 3], toServerIds: [1, 4, 3] }];
  const left = movesLeft({ moves, keepers: [] }, [1]);
  expect(left(look(views({}, [1, 2, 3])))).not.toBe('');
  expect(left(look(views({ servers: [1, 4, 3], before: [1, 2, 3] }, [1, 2, 3])))).not.toBe('');
  expect(left(look(views({ servers: [1, 4, 3] }, [1, 2, 3, 4])))).not.toBe('');
  expect(left(look(views({}, [1, 4, 3])))).toBe('');
  expect(() => left(look(views({}, [1, 2, 3])))).toThrow('move_superseded');
});
