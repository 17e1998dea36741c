import { describe, expect, it } from 'vitest';
import type { Topology, TopologyServer } from '../topology.ts';
import { refusalByHealth, refusalByState } from './change-refusal.ts';
import { type ClusterChange, changedTopology, changeProblem } from './cluster-change.ts';

const TOPOLOGY: Topology = {
  zones: ['hz1', 'hz2', 'sh1'].map((name) => ({ name, city: 'c', leaderWeight: 1 })),
  servers: [1, 2, 3, 4, 5].map((id) => ({
    id,
    zone: ['hz1', 'hz1', 'hz2', 'hz2', 'sh1'][id - 1]!,
  })),
  ledgers: [],
  units: 1,
};
const server = (id: number, zone = 'sh1') => ({
  id,
  zone,
  address: `host:${7400 + id}`,
  peerAddress: `host:${7500 + id}`,
});
const add = (id: number, zone?: string): ClusterChange => ({
  change: 'addServer',
  server: server(id, zone),
});
const remove = (...ids: number[]): ClusterChange => ({ change: 'removeServers', ids });
const drain = (zone: string): ClusterChange => ({ change: 'drainZone', zone });
/** All servers vote. */
const heard = (...silent: number[]) => ({
  isHeard: (id: number) => !silent.includes(id),
  settled: true,
  mayVote: () => true,
  voterSets: [[1, 2, 3, 4, 5]],
  votersAmong: (servers: readonly TopologyServer[]) => servers.map(({ id }) => id),
});
const changed = (...changes: ClusterChange[]) => changes.reduce(changedTopology, TOPOLOGY);

describe('a change of the cluster', () => {
  it.each([
    ['an id that is there', add(3), 'member_exists', 'server 3 is a member already, in zone hz2'],
    ['a zone that is not there', add(6, 'hz9'), 'zone_unknown', 'only hz1, hz2, sh1'],
    ['a server that is not there', remove(1, 9), 'member_unknown', 'members are 1, 2, 3, 4, 5'],
    ['a majority at once', remove(1, 2, 3), 'quorum_at_risk', '3 of 5 servers'],
    ['all', remove(1, 2, 3, 4, 5), 'last_voter', 'the last server'],
    ['a zone that is not there', drain('hz9'), 'zone_unknown', 'only hz1, hz2, sh1'],
  ])('is refused for %s', (_, change, code, text) => {
    expect(refusalByState(TOPOLOGY, change)).toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
  });

  it('never takes an id or an address again', () => {
    expect(refusalByState(changed(add(6), remove(6)), add(6))).toMatchObject({
      code: 'server_id_used',
    });
    const sameAddress: ClusterChange = { change: 'addServer', server: { ...server(6), id: 7 } };
    expect(refusalByState(changed(add(6)), sameAddress)).toMatchObject({ code: 'member_exists' });
  });

  it('is refused where too few that answer would be left', () => {
    expect(refusalByHealth(TOPOLOGY, remove(1), heard())).toBeNull();
    expect(refusalByHealth(TOPOLOGY, remove(1), heard(2))).toBeNull();
    expect(refusalByHealth(TOPOLOGY, remove(1), heard(2, 3))).toMatchObject({
      code: 'quorum_at_risk',
      message: expect.stringContaining('2, 3 cannot be reached, and a quorum is 3'),
    });
    expect(refusalByHealth(TOPOLOGY, remove(2, 3), heard(2, 3))).toBeNull();
    expect(refusalByHealth(TOPOLOGY, add(6), { ...heard(), settled: false })).toMatchObject({
      code: 'change_in_flight',
    });
  });

  it('is refused where those that answer would all be in one zone: they could commit nothing', () => {
    const twoAndOne = changed(remove(4, 5));
    const inOneZone = {
      code: 'quorum_at_risk',
      message: expect.stringContaining('all in zone hz1, while each commit needs two zones'),
    };
    expect(
      refusalByHealth(twoAndOne, drain('hz2'), { ...heard(), voterSets: [[1, 2, 3]] }),
    ).toMatchObject(inOneZone);
    expect(refusalByHealth(changed(remove(4)), remove(5), heard(3))).toMatchObject(inOneZone);
    expect(refusalByHealth(twoAndOne, remove(3), heard(3))).toBeNull();
  });

  it('is refused where the loss of a zone would stop the cluster for ever after, unless that is accepted', () => {
    const atRisk = {
      code: 'zone_loss_at_risk',
      message: expect.stringContaining('could not with servers only in hz1 and hz2'),
    };
    expect(refusalByHealth(TOPOLOGY, remove(5), heard())).toMatchObject(atRisk);
    const accepted = { change: 'removeServers', ids: [5], acceptRisk: true } as const;
    expect(refusalByHealth(TOPOLOGY, accepted, heard())).toBeNull();
    // Server 6 may take the place of server 5, but only if it is alive or votes.
    const replaced = changed(add(6));
    const follows = { mayVote: (id: number) => id !== 6 };
    expect(refusalByHealth(replaced, remove(5), { ...heard(), ...follows })).toBeNull();
    expect(refusalByHealth(replaced, remove(5), { ...heard(6), ...follows })).toMatchObject(atRisk);
    // Removing a zone's last server costs nothing if that server was lost already.
    expect(refusalByHealth(TOPOLOGY, remove(5), heard(5))).toBeNull();
    expect(refusalByHealth(changed(remove(5)), remove(1), heard())).toBeNull();
  });

  it('removes a non-voter although a change is in flight, which may never end', () => {
    const learning = { ...heard(6), settled: false, mayVote: (id: number) => id !== 6 };
    const topology = changed(add(6));
    expect(refusalByHealth(topology, remove(6), learning)).toBeNull();
    expect(refusalByHealth(topology, remove(5, 6), learning)).toMatchObject({
      code: 'change_in_flight',
    });
  });

  it('drains no zone whose absence would leave no quorum', () => {
    expect(refusalByHealth(TOPOLOGY, drain('hz1'), heard())).toBeNull();
    expect(refusalByHealth(TOPOLOGY, drain('hz1'), heard(1, 2))).toBeNull();
    expect(refusalByHealth(TOPOLOGY, drain('hz1'), heard(5))).toMatchObject({
      code: 'quorum_at_risk',
    });
    expect(refusalByHealth(changed(drain('hz2')), drain('hz1'), heard())).toMatchObject({
      code: 'quorum_at_risk',
      message: expect.stringContaining('without hz1, hz2 only 1 of 5'),
    });
    // Three of the four servers vote, one in each zone.
    const four = changed(remove(4));
    const votes = { ...heard(), voterSets: [[1, 3, 5]] };
    expect(refusalByHealth(four, drain('hz1'), votes)).toBeNull();
    expect(
      refusalByHealth(four, drain('hz1'), {
        ...votes,
        voterSets: [
          [1, 3, 5],
          [1, 2, 3],
        ],
      }),
    ).toMatchObject({ code: 'quorum_at_risk' });
    const back: ClusterChange = { change: 'restoreZone', zone: 'hz2' };
    expect(refusalByHealth(changed(drain('hz2'), back), drain('hz1'), heard())).toBeNull();
  });

  it.each([
    [remove(), 'ids: none given'],
    [remove(1, 1), 'ids: one is given twice'],
    [remove(0), 'ids: each is 1 to 65535'],
    [{ ...remove(1), acceptRisk: 1 } as never, 'acceptRisk: true or false'],
    [drain(''), 'zone: not given'],
    [add(65_536), 'id: must be 1 to 65535'],
    [
      { change: 'addServer', server: { ...server(6), address: 'nowhere' } },
      'address: must be host:port',
    ],
    [
      { change: 'addServer', server: { ...server(6), peerAddress: 'h:0' } },
      'peerAddress: must be host:port',
    ],
    [{ change: 'dance' } as never, 'its kind is unknown'],
  ] as const)('%j is no change', (change, problem) => {
    expect(changeProblem(change)).toBe(problem);
  });
});
