import { between, DEFAULT_SETUP, STAYS_AVAILABLE, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';

/** Slowdown factor of the disk. A sync then takes about 0.2 s or more. */
const SLOWDOWN = 1_000;

export const slowDisk: Drill = {
  name: 'slow-disk',
  hypothesis:
    "A leader whose disk becomes a thousand times slower hands over its units, so that they don't wait for it.",
  ...DEFAULT_SETUP,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'slow disk', at: server, times: SLOWDOWN }),
  ],
  bounds: { ...STAYS_AVAILABLE, longestGapMs: ZONE_SILENT_MS },
  notLive: 'disks of real processes cannot be slowed down by a drill',
};
