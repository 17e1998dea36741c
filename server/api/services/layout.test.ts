import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { EvenkeelError } from '../../core/error.ts';
import { Harness } from './testing/harness.ts';

let server: Harness;
beforeEach(async () => {
  server = await new Harness().start();
});
afterEach(() => server.stop());

const asked = () => server.changes.layoutRequests.map(({ change, isTrial }) => [change, isTrial]);

it('each call about the layout asks the registry for its change', async () => {
  await server.call('Cluster/AddZone', { zone: 'sh2', city: 'shanghai', leaderWeight: 2 });
  await server.call('Cluster/SetZone', { zone: 'sh2', leaderWeight: 0 });
  await server.call('Cluster/RemoveZone', { zone: 'sh2' });
  await server.call('Cluster/PlaceUnit', { unitId: 1, zones: ['a', 'b', 'c'] });
  await server.call('Cluster/SetKeepers', { serverIds: [1, 3] });
  await server.call('Cluster/Survive', { survives: 'SURVIVES_CITY' });
  await server.call('Cluster/BalanceUnits', { apply: true, copies: 5 });
  expect(asked().filter(([, isTrial]) => !isTrial)).toEqual([
    [{ change: 'addZone', zone: 'sh2', city: 'shanghai', leaderWeight: 2 }, false],
    [{ change: 'setZone', zone: 'sh2', leaderWeight: 0 }, false],
    [{ change: 'removeZone', zone: 'sh2' }, false],
    [{ change: 'placeUnit', unit: 1, zones: ['a', 'b', 'c'] }, false],
    [{ change: 'setKeepers', keepers: [1, 3] }, false],
    [{ change: 'survive', survives: 'city' }, false],
    [{ change: 'balance', copies: 5 }, false],
  ]);
});

it('a balance that is not applied is a dry run, and returns its plan', async () => {
  server.changes.plan = { moves: [{ unit: 1, from: [1], to: [4] }], keepers: [1, 2] };
  expect(await server.call('Cluster/BalanceUnits', {})).toEqual({
    plan: { moves: [{ unitId: 1, fromServerIds: [1], toServerIds: [4] }], keepers: [1, 2] },
  });
  expect(asked()).toEqual([[{ change: 'balance' }, true]]);
});

it.each([
  ['MoveUnit', { unitId: 1, fromServerId: 2, toServerId: 4 }],
  ['PlaceUnit', { unitId: 1, zones: ['a', 'b', 'c'] }],
  ['BalanceUnits', { apply: true }],
  ['SetKeepers', { serverIds: [4] }],
])(
  '%s stays a dry run if its server reports no free space, and the registry refuses first',
  async (method, request) => {
    server.changes.plan = { moves: [{ unit: 1, from: [2], to: [4] }], keepers: [] };
    const move = () => server.call(`Cluster/${method}`, request);
    await expect(move()).rejects.toThrow('FAILED_PRECONDITION: server_silent');
    expect(asked()).toEqual([[expect.anything(), true]]);
    server.changes.refusal = new EvenkeelError('member_unknown', 'there is no server 4');
    await expect(move()).rejects.toMatchObject({ code: status.NOT_FOUND });
  },
);

it.each([
  ['AddZone', { zone: 'sh2', city: 'shanghai', leaderWeight: 101 }],
  ['Survive', {}],
  ['SetKeepers', {}],
  ['SetKeepers', { serverIds: [1], none: true }],
])('%s refuses %j', async (method, request) => {
  const code = status.INVALID_ARGUMENT;
  await expect(server.call(`Cluster/${method}`, request)).rejects.toMatchObject({ code });
  expect(asked()).toEqual([]);
});
