import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { GetTopologyResponseSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { assertFreeSpace } from './free-space.ts';

/** Unit 7 is on servers 2 and 3, and is to go to server 4. Server 1 is asked, and has no copy. */
function move(roomBytes: bigint, { silent = [] as number[], holders = [2, 3] } = {}) {
  const viewOf = (serverId: number) => {
    const hasCopy = holders.includes(serverId);
    return create(GetTopologyResponseSchema, {
      serverId,
      roomBytes: serverId === 4 ? roomBytes : 0n,
      servers: [1, 2, 3, 4].map((id) => ({ id, address: `${id}` })),
      units: [{ id: 7, hasCopy, booksBytes: hasCopy ? 100n : 0n, placement: { servers: [2, 3] } }],
    });
  };
  const ask = (address: string) =>
    silent.includes(Number(address))
      ? Promise.reject(new Error('refused'))
      : Promise.resolve(viewOf(Number(address)));
  return assertFreeSpace(viewOf(1), ask, 7, 4).then(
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
])('a move of 100 bytes is %s with room for %s, given %j', async (outcome, roomBytes, given) => {
  expect(await move(roomBytes, given)).toBe(outcome);
});
