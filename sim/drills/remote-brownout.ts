import { between, DEFAULT_SETUP, STAYS_AVAILABLE, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';
import { needsFollowingCity } from './roles.ts';

export const remoteBrownout: Drill = {
  name: 'remote-brownout',
  hypothesis: ({ mainCity, farCity }) =>
    `When the links to ${farCity} are slow and lose packets, ${mainCity} commits without it: no leader changes, and no unit pauses.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, { mainCity, farCity }) => {
    const link = { from: { city: mainCity }, to: { city: farCity } };
    return [
      between(durationMs, 1 / 3, 2 / 3, { kind: 'delay', ms: 60, jitterMs: 40, ...link }),
      between(durationMs, 1 / 3, 2 / 3, { kind: 'loss', share: 0.02, ...link }),
    ];
  },
  unfit: needsFollowingCity,
  bounds: { ...STAYS_AVAILABLE, longestGapMs: ZONE_SILENT_MS, failed: 0 },
  hasFixedRecoveryBounds: true,
  notLive: null,
};
