import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { GetTopologyResponseSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { assertFreeSpace } from './free-space.ts';

/**
 * Units 7 and 8 are on servers 2 and 3, and some are to go to server 4. Server 1 gets the request,
 * and has no replica.
 */
function move(
  roomBytes: bigint,
  {
    silent = [] as number[],
    holders = [2, 3],
    moved = [7],
    from = [2, 3],
    goal = [] as number[],
    keepers = [] as number[],
  } = {},
) {
  const viewOf = (serverId: number) => {
    const hasCopy = holders.includes(serverId);
    return create(GetTopologyResponseSchema, {
      serverId,
      roomBytes: serverId === 4 ? roomBytes : 0n,
      servers: [1, 2, 3, 4].map((id) => ({ id, address: `${id}` })),
      units: [7, 8].map((id) => ({
        id,
        hasCopy,
        booksBytes: hasCopy ? 100n : 0n,
        placement: { servers: [2, 3], goal },
      })),
    });
  };
  const ask = (address: string) =>
    silent.includes(Number(address))
      ? Promise.reject(new Error('refused'))
      : Promise.resolve(viewOf(Number(address)));
  const moves = moved.map((unit) => ({ unit, from, to: [3, 4] }));
  return assertFreeSpace(viewOf(1), ask, { moves, keepers }).then(
    () => 'allowed',
    (error: { code: string }) => error.code,
  );
}

it.each([
  ['allowed', 100n, {}],
  ['no_room', 99n, {}],
  ['no_room', 99n, { silent: [2] }],
  ['allowed', 0n, { holders: [2, 3, 4] }],
  ['server_silent', 100n, { silent: [4] }],
  ['unavailable', 100n, { silent: [2, 3] }],
  ['allowed', 200n, { moved: [7, 8] }],
  ['no_room', 199n, { moved: [7, 8] }],
  ['no_room', 199n, { goal: [2, 4] }],
  ['no_room', 199n, { moved: [], keepers: [4] }],
  ['allowed', 0n, { from: [], silent: [4] }],
])(
  'a plan for units of 100 bytes is %s with free space for %s, given %j',
  async (outcome, roomBytes, given) => {
    expect(await move(roomBytes, given)).toBe(outcome);
  },
);
