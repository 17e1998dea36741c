import { between, DEFAULT_SETUP, PROCESS_KILLED_MS, STAYS_AVAILABLE } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

const CORRUPTION = { kind: 'corrupt books', pages: 40 } as const;

export const badDisk: Drill = {
  name: 'bad-disk',
  hypothesis:
    'When the disk of a leading server damages pages of its books, no client gets a wrong answer, and the server fetches them again by itself.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { leading: zone }) => [
    between(durationMs, 1 / 5, 1 / 5, { ...CORRUPTION, at: { zone } }),
    // The second corruption happens while the server is down, so that it meets it at startup.
    between(durationMs, 3 / 5, 2 / 3, { kind: 'crash', at: { zone } }),
    between(durationMs, 3 / 5, 3 / 5, { ...CORRUPTION, at: { zone } }),
  ],
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: 'a drill does not corrupt the files of real processes',
};
