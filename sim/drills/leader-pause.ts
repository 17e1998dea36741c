import type { Fault } from '../plan/faults.ts';
import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  MINUTE_MS,
  USUAL_LOAD,
  ZONE_SILENT_MS,
} from './parts.ts';

const PAUSE_MS = 5_000;

export const leaderPause = drillOf(
  'leader-pause',
  'A leader that pauses for 5 s is replaced within 0.8 s, and the stale messages that it sends when it resumes do no harm.',
  { kind: 'pause', at: { rank: 0 } },
);

export const startInSilence = drillOf(
  'start-in-silence',
  'Clients that start while the server nearest to them accepts connections without answering are served by the next one within 2 s.',
  { kind: 'pause', at: { rank: 0 }, swallows: true },
);

function drillOf(name: string, hypothesis: string, what: Fault): Drill {
  return {
    name,
    hypothesis,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 4,
    durationMs: MINUTE_MS,
    load: USUAL_LOAD,
    faults: (durationMs) => [
      {
        atMs: Math.round(durationMs / 3),
        forMs: Math.min(PAUSE_MS, Math.round(durationMs / 3)),
        what,
      },
    ],
    bounds: {
      availability: AVAILABILITY,
      answeredWithin2s: ANSWERED_WITHIN_2S,
      rtoMs: ZONE_SILENT_MS,
      longestGapMs: ZONE_SILENT_MS,
    },
    notLive: null,
  };
}
