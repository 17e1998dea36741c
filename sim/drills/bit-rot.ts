import { between, DEFAULT_SETUP, PROCESS_KILLED_MS, STAYS_AVAILABLE } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const bitRot: Drill = {
  name: 'bit-rot',
  hypothesis:
    'A server whose log is corrupt detects that when it starts, fetches the lost entries from the others, and does not vote until it has them.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { leading: zone }) => [
    between(durationMs, 1 / 3, 1 / 3, { kind: 'bit rot', at: { zone }, places: 8 }),
    between(durationMs, 1 / 3, 1 / 2, { kind: 'crash', at: { zone } }),
  ],
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: 'a drill does not corrupt the files of real processes',
};
