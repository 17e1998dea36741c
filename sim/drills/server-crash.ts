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

export const serverCrash: Drill = {
  name: 'server-crash',
  hypothesis: (_, bounds) =>
    `When the process that leads most units crashes, the others take over within ${recoveryText(bounds)}, and it rejoins after its restart.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'crash', at: server }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: PROCESS_KILLED_MS,
  },
  notLive: null,
};
