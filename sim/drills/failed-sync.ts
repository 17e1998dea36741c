import {
  between,
  DEFAULT_SETUP,
  PROCESS_KILLED_MS,
  recoveryText,
  STAYS_AVAILABLE,
} from './common.ts';
import type { Drill } from './drill.ts';

export const failedSync: Drill = {
  name: 'failed-sync',
  hypothesis: (_, bounds) =>
    `A leader whose disk fails a sync exits at once, without acknowledging anything that depends on that sync; the others take over within ${recoveryText(bounds)}.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'failed sync', at: server }),
  ],
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: 'disks of real processes cannot be made to fail by a drill',
};
