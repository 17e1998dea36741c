import { ANSWERED_WITHIN_2S, AVAILABILITY, between, DEFAULT_LOAD, MINUTE_MS } from './common.ts';
import type { Drill } from './drill.ts';

export const gatewayLoss: Drill = {
  name: 'gateway-loss',
  hypothesis:
    'When the gateway of a zone that leads no unit crashes, its clients retry through another zone with the same ids. No request fails, and no unit pauses.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { following, zones }) => [
    between(durationMs, 1 / 3, 2 / 3, {
      kind: 'crash',
      at: { zone: following[0] ?? zones.at(-1)! },
    }),
  ],
  unfit: ({ following }) =>
    following.length > 0 ? null : 'every zone leads a unit; run zone-loss',
  bounds: { availability: AVAILABILITY, answeredWithin2s: ANSWERED_WITHIN_2S, failed: 0 },
  needsNoElection: true,
  notLive: null,
};
