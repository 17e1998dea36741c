import { expect, it } from 'vitest';
import { unitsBehind } from './new-member.ts';
import type { PollState } from './watch-cluster.ts';

const NEW = 4;
const servers = [1, 2, 3, NEW].map((id) => ({ id }));
const UNREACHED = expect.stringContaining('its peer address is right');

/** Makes the state of a cluster with one unit on `holders`, whose new server answers with `view`. */
function stateOf(holders: number[], view?: { registryLeaderServerId: number }): PollState {
  return {
    registry: { servers },
    views: view ? [{ serverId: NEW, servers, ...view }] : [],
    units: [{ holders, caughtUp: [1, 2, 3], isPlaced: true }],
  } as unknown as PollState;
}

it('names the peer address when a new server answers the command but knows no leader', () => {
  const alone = { registryLeaderServerId: 0 };
  expect(unitsBehind(stateOf([1, 2, NEW], alone), NEW)).toEqual(UNREACHED);
  expect(unitsBehind(stateOf([1, 2, 3], alone), NEW)).toEqual(UNREACHED);
});

it('counts the units that a new server is still copying, whether or not it answers the command', () => {
  for (const view of [{ registryLeaderServerId: 1 }, undefined])
    expect(unitsBehind(stateOf([1, 2, NEW], view), NEW)).toBe(
      '1 of 1 units have not caught up on it',
    );
});

it('waits for a server that gets no unit until it answers and knows a leader', () => {
  expect(unitsBehind(stateOf([1, 2, 3]), NEW)).toEqual(UNREACHED);
  expect(unitsBehind(stateOf([1, 2, 3], { registryLeaderServerId: 1 }), NEW)).toBe('');
});
