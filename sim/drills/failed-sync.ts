import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  MINUTE_MS,
  PROCESS_KILLED_MS,
  recoveryText,
} from './common.ts';
import type { Drill } from './drill.ts';

export const failedSync: Drill = {
  name: 'failed-sync',
  hypothesis: (_, bounds) =>
    `A leader whose disk fails a sync exits at once, without acknowledging anything that depends on that sync; the others take over within ${recoveryText(bounds)}.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'failed sync', at: server }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: PROCESS_KILLED_MS,
  },
  notLive: 'disks of real processes cannot be made to fail by a drill',
};
