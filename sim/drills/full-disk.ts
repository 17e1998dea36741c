import { between, DEFAULT_SETUP, STAYS_AVAILABLE, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';

export const fullDisk: Drill = {
  name: 'full-disk',
  hypothesis:
    'A leader whose disk is full hands its units to a server with free space, keeps voting, and leads again once space is freed. No request fails.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'full disk', at: server }),
  ],
  bounds: { ...STAYS_AVAILABLE, longestGapMs: ZONE_SILENT_MS, failed: 0 },
  notLive:
    'disks of real processes cannot be filled by a drill: they share one with everything else on this machine',
};
