import { expect, test } from 'vitest';
import { farServerOf } from './far-server.ts';

const view = (serverId: number, state: string, lossMs = -1, farServerIds = [3]) => ({
  serverId,
  promotion: { farServerIds, state, lossMs, formers: [] },
});
const NEAR = view(1, 'near');

test.each([
  [[NEAR, view(3, 'promotable', 24)], 'promotable', 24, 'about the last 24 ms'],
  [[view(3, 'promotable', 0)], 'promotable', 0, 'nothing acknowledged'],
  [[view(3, 'promotable')], 'promotable', null, 'is not known'],
  [[NEAR, view(3, 'catching_up')], 'catching_up', null, 'cannot be promoted: it is catching up'],
  [[NEAR], 'silent', null, 'server 3 does not answer'],
  [[NEAR, { serverId: 3 }], 'unknown', null, 'older release'],
  [[{ serverId: 1 }], 'unknown', null, 'not known'],
  [[view(1, 'near', -1, [])], 'none', null, 'no server outside the leading city'],
  [[view(4, 'promotable', 9, [3, 4])], 'promotable', 9, 'server 4 can be'],
])('the far server is described in case %#', (views, state, lossMs, text) => {
  expect(farServerOf(views)).toMatchObject({
    ...{ state, lossMs, isPromotable: state === 'promotable' },
    text: expect.stringContaining(text),
  });
});
