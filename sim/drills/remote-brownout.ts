import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  MINUTE_MS,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';
import { needsFollowingCity } from './roles.ts';

export const remoteBrownout: Drill = {
  name: 'remote-brownout',
  hypothesis: ({ mainCity, farCity }) =>
    `When the links to ${farCity} are slow and lose packets, ${mainCity} commits without it: no leader changes, and no unit pauses.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { mainCity, farCity }) => {
    const link = { from: { city: mainCity }, to: { city: farCity } };
    return [
      between(durationMs, 1 / 3, 2 / 3, { kind: 'delay', ms: 60, jitterMs: 40, ...link }),
      between(durationMs, 1 / 3, 2 / 3, { kind: 'loss', share: 0.02, ...link }),
    ];
  },
  unfit: needsFollowingCity,
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    longestGapMs: ZONE_SILENT_MS,
    failed: 0,
  },
  needsNoElection: true,
  notLive: null,
};
