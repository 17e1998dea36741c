import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  MINUTE_MS,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

/** Slowdown factor of the disk. A sync then takes about 0.2 s or more. */
const SLOWDOWN = 1_000;

export const slowDisk: Drill = {
  name: 'slow-disk',
  hypothesis:
    "A leader whose disk becomes a thousand times slower hands over its units, so that they don't wait for it.",
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'slow disk', at: server, times: SLOWDOWN }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    longestGapMs: ZONE_SILENT_MS,
  },
  notLive: 'disks of real processes cannot be slowed down by a drill',
};
