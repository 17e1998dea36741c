import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  DEFAULT_LOAD,
  MINUTE_MS,
  recoveryText,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

const PAUSE_MS = 5_000;

export const leaderPause = drillOf(
  'leader-pause',
  (_, bounds) =>
    `A leader that pauses for 5 s is replaced within ${recoveryText(bounds)}, and the stale messages that it sends when it resumes do no harm.`,
);

export const startInSilence = drillOf(
  'start-in-silence',
  'Clients that start while the server nearest to them accepts connections without answering are served by the next one within 2 s.',
  { swallows: true },
);

function drillOf(
  name: string,
  hypothesis: Drill['hypothesis'],
  how: { swallows?: true } = {},
): Drill {
  return {
    name,
    hypothesis,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 4,
    durationMs: MINUTE_MS,
    load: DEFAULT_LOAD,
    faults: (durationMs, { server }) => [
      {
        atMs: Math.round(durationMs / 3),
        forMs: Math.min(PAUSE_MS, Math.round(durationMs / 3)),
        what: { kind: 'pause', at: server, ...how },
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
