import type { TimedFault } from '../plan/plan.ts';
import { AVAILABILITY, between, DEFAULT_SETUP, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

/** Fraction of the run over which the restarts are spread, in one equal time slot per zone. */
const SPAN = 0.75;
/** When a zone is stopped and started again, as fractions of its time slot. */
const STOPPED = { from: 0.3, to: 0.55 };
/** When a zone's drain ends, as a fraction of its time slot. */
const RESTORED = 0.7;

export const rollingRestart: Drill = {
  name: 'rolling-restart',
  hypothesis:
    'When zones are drained, stopped and started one after the other under full load, no request fails and leadership moves no more than necessary.',
  ...DEFAULT_SETUP,
  faults: (durationMs, { zones, following }) =>
    zones.flatMap((zone, i): TimedFault[] => {
      const at = (share: number) => (i + 0.2 + share) * (SPAN / zones.length);
      const { from, to } = STOPPED;
      const stop = between(durationMs, at(from), at(to), { kind: 'stop', at: { zone } });
      // A zone that leads nothing needs no drain.
      if (following.includes(zone)) return [stop];
      return [between(durationMs, at(0), at(RESTORED), { kind: 'drain', zone }), stop];
    }),
  unfit: needsThreeZones,
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: 1,
    longestGapMs: ZONE_SILENT_MS,
    failed: 0,
  },
  hasFixedRecoveryBounds: true,
  notLive: null,
};
