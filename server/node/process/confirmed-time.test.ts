import { expect, it } from 'vitest';
import { DAY_MS } from '../../../proto/time.ts';
import type { HealthView } from '../../core/leadership/health.ts';
import { confirmedTimeMs } from './confirmed-time.ts';

it.each([
  ['is the cluster time if only one peer is ahead', { own: 50, cluster: 50, peer: 90 }, 0, 50],
  ["is one peer's if this server is behind the books", { own: 10, cluster: 49, peer: 50 }, 0, 50],
  ["is not a silent peer's", { own: 10, cluster: 49, peer: 50 }, 1_000, 49],
  ['is never behind the books', { own: 10, cluster: 49, peer: 10 }, 0, 49],
])('the time that confirms a jump %s', (_, { own, cluster, peer }, heardMsAgo, expected) => {
  const peers = [{ heardMsAgo, clockOffsetMs: (peer - own) * DAY_MS }];
  const time = { reachedMs: cluster * DAY_MS, isKnown: true };
  const health = { peers } as unknown as HealthView;
  expect(confirmedTimeMs({ time, health }, own * DAY_MS)).toBe(expected * DAY_MS);
});
