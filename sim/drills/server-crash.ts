import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  MINUTE_MS,
  PROCESS_KILLED_MS,
  USUAL_LOAD,
} from './parts.ts';

export const serverCrash: Drill = {
  name: 'server-crash',
  hypothesis:
    'When the process that leads most units crashes, the others take over within 0.3 s, and it rejoins after its restart.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => [between(durationMs, 1 / 3, 2 / 3, { kind: 'crash', at: { rank: 0 } })],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: PROCESS_KILLED_MS,
  },
  notLive: null,
};
