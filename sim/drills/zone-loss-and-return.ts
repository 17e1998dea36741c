import {
  DEFAULT_SETUP,
  FAIL_BACK_MS,
  loseZone,
  STAYS_AVAILABLE,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

export const zoneLossAndReturn: Drill = {
  name: 'zone-loss-and-return',
  hypothesis:
    'A zone that was silent for a third of the run catches up under full load and gets its leaders back, without clients noticing.',
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) =>
    loseZone(roles, Math.round(durationMs / 4), Math.round(durationMs / 3)),
  bounds: {
    ...STAYS_AVAILABLE,
    rtoMs: ZONE_SILENT_MS,
    longestGapMs: ZONE_SILENT_MS,
    failBackMs: FAIL_BACK_MS,
  },
  notLive: null,
};
