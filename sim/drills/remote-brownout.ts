import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  MINUTE_MS,
  USUAL_LOAD,
  ZONE_SILENT_MS,
} from './parts.ts';

const CITIES = { from: { city: 'hz' }, to: { city: 'sh' } };

export const remoteBrownout: Drill = {
  name: 'remote-brownout',
  hypothesis:
    'When the links to the remote zone are slow and lose packets, the main city commits without it: no leader changes, and no unit pauses.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'delay', ms: 60, jitterMs: 40, ...CITIES }),
    between(durationMs, 1 / 3, 2 / 3, { kind: 'loss', share: 0.02, ...CITIES }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    longestGapMs: ZONE_SILENT_MS,
    failed: 0,
  },
  notLive: null,
};
