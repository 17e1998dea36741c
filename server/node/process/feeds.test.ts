import { expect, it } from 'vitest';
import { revised } from '../../core/placement/revision.ts';
import { topologyOf } from '../../core/placement/situation.fixture.ts';
import { feedsOf } from './feeds.ts';

it("lists a unit's silent server last", () => {
  const placements = [{ unit: 1, servers: [1, 2, 3] }];
  const topology = revised(topologyOf(['hz1', 'hz2', 'sh1', 'hz1']), { placements });
  const peers = [5_000, 10, 10].map((heardMsAgo, i) => ({ server: i + 1, heardMsAgo }));
  const core = {
    registry: { topology, formers: [] },
    health: { peers },
    history: {},
    unit: () => undefined,
  };
  const feeds = feedsOf(
    { server: 4, servers: topology.servers } as never,
    core as never,
    () => {},
    () => true,
  );
  expect(() => feeds.open(1, { account: 0n, row: 0n }, new Uint8Array(0), false)).toThrow(
    /server 2.*server 3.*server 1/,
  );
});
