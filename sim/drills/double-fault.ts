import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  loseZone,
  MINUTE_MS,
  USUAL_LOAD,
  ZONE_SILENT_MS,
} from './parts.ts';

const CITIES = { from: { city: 'hz' }, to: { city: 'sh' } };

export const doubleFault: Drill = {
  name: 'double-fault',
  hypothesis:
    'While one zone of the main city is down, so that every commit needs the remote zone, the links to that zone become slow. All units keep serving, with higher latency.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs, zone = 'hz1') => [
    ...loseZone(zone, Math.round(durationMs / 4), Math.round(durationMs / 2)),
    between(durationMs, 1 / 3, 2 / 3, { kind: 'delay', ms: 30, jitterMs: 20, ...CITIES }),
  ],
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: ZONE_SILENT_MS,
    longestGapMs: ZONE_SILENT_MS,
  },
  notLive: null,
};
