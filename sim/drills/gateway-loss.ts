import { between, DEFAULT_SETUP, STAYS_AVAILABLE } from './common.ts';
import type { Drill } from './drill.ts';

export const gatewayLoss: Drill = {
  name: 'gateway-loss',
  hypothesis:
    'When the gateway of a zone that leads no unit crashes, its clients retry through another zone with the same ids. No request fails, and no unit pauses.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { following, zones }) => [
    between(durationMs, 1 / 3, 2 / 3, {
      kind: 'crash',
      at: { zone: following[0] ?? zones.at(-1)! },
    }),
  ],
  unfit: ({ following }) =>
    following.length > 0 ? null : 'every zone leads a unit; run zone-loss',
  bounds: { ...STAYS_AVAILABLE, failed: 0 },
  hasFixedRecoveryBounds: true,
  notLive: null,
};
