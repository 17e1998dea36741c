import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  DEFAULT_LOAD,
  FAIL_BACK_MS,
  loseZone,
  MINUTE_MS,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

export const zoneLossAndReturn: Drill = {
  name: 'zone-loss-and-return',
  hypothesis:
    'A zone that was silent for a third of the run catches up under full load and gets its leaders back, without clients noticing.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, roles) =>
    loseZone(roles, Math.round(durationMs / 4), Math.round(durationMs / 3)),
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: ZONE_SILENT_MS,
    longestGapMs: ZONE_SILENT_MS,
    failBackMs: FAIL_BACK_MS,
  },
  notLive: null,
};
