import { between, DEFAULT_SETUP, STAYS_AVAILABLE, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';

const JUMP_MS = 10_000;

export const clockJump: Drill = {
  name: 'clock-jump',
  hypothesis:
    'A leader whose clock jumps 10 s ahead stops proposing entries and hands over leadership; timestamps never go back, and no request fails.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'clock jump', at: server, ms: JUMP_MS }),
  ],
  bounds: { ...STAYS_AVAILABLE, longestGapMs: ZONE_SILENT_MS, failed: 0 },
  notLive: 'real processes on one machine have one clock',
};
