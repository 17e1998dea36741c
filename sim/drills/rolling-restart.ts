import type { TimedFault } from '../plan/plan.ts';
import type { Drill } from './drill.ts';
import { AVAILABILITY, between, MINUTE_MS, USUAL_LOAD, ZONE_SILENT_MS } from './parts.ts';

const ZONES = ['hz1', 'hz2', 'sh1'];
/** The third zone leads nothing that it could be drained of. */
const LEADING = ['hz1', 'hz2'];
/** Each zone has its turn for this share of the run, and the other shares are those of a turn. */
const TURN = 0.25;
const STOPPED = { from: 0.3, to: 0.55 };
const RESTORED = 0.7;

export const rollingRestart: Drill = {
  name: 'rolling-restart',
  hypothesis:
    'When zones are drained, stopped and started one after the other under full load, no request fails and leadership moves no more than necessary.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) =>
    ZONES.flatMap((zone, i): TimedFault[] => {
      const at = (share: number) => (i + 0.2 + share) * TURN;
      const { from, to } = STOPPED;
      const stop = between(durationMs, at(from), at(to), { kind: 'stop', at: { zone } });
      if (!LEADING.includes(zone)) return [stop];
      return [between(durationMs, at(0), at(RESTORED), { kind: 'drain', zone }), stop];
    }),
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: 1,
    longestGapMs: ZONE_SILENT_MS,
    failed: 0,
  },
  notLive: null,
};
