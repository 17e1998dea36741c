import { DEFAULT_SETUP, recoveryText, STAYS_AVAILABLE, ZONE_SILENT_MS } from './common.ts';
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
    ...DEFAULT_SETUP,
    faults: (durationMs, { server }) => [
      {
        atMs: Math.round(durationMs / 3),
        forMs: Math.min(PAUSE_MS, Math.round(durationMs / 3)),
        what: { kind: 'pause', at: server, ...how },
      },
    ],
    bounds: { ...STAYS_AVAILABLE, rtoMs: ZONE_SILENT_MS, longestGapMs: ZONE_SILENT_MS },
    notLive: null,
  };
}
