import { between, DEFAULT_SETUP, PROCESS_KILLED_MS, STAYS_AVAILABLE } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

const NOT_LIVE = 'a drill does not copy the volumes of real processes';

export const snapshotRestore: Drill = {
  name: 'snapshot-restore',
  hypothesis:
    'A server that comes back on an earlier snapshot of its volume is refused before it votes, and is replaced without loss.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { server: at }) => [
    between(durationMs, 1 / 6, 1 / 2, { kind: 'restore', at, afterMs: Math.round(durationMs / 6) }),
  ],
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: NOT_LIVE,
};

export const serverClone: Drill = {
  name: 'server-clone',
  hypothesis: 'A clone of a running server is refused, and the original does not notice it.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { server: at }) => [
    between(durationMs, 1 / 6, 2 / 3, { kind: 'clone', at, afterMs: Math.round(durationMs / 6) }),
  ],
  bounds: STAYS_AVAILABLE,
  notLive: NOT_LIVE,
};
