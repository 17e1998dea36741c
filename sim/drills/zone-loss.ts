import type { Drill } from './drill.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  loseZone,
  MINUTE_MS,
  USUAL_LOAD,
  ZONE_SILENT_MS,
} from './parts.ts';

/** Each zone has a drill of its own. */
export const zoneLoss = drillOf('zone-loss', 'hz1');
export const zoneLossHz2 = drillOf('zone-loss-hz2', 'hz2');
export const zoneLossSh1 = drillOf('zone-loss-sh1', 'sh1');

function drillOf(name: string, zone: string): Drill {
  return {
    name,
    hypothesis: `When ${zone} stops responding permanently, the other two zones serve all units within 0.8 s, and no acknowledged transfer is lost.`,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 4,
    durationMs: MINUTE_MS,
    load: USUAL_LOAD,
    faults: (durationMs) => loseZone(zone, Math.round(durationMs / 3), null),
    bounds: {
      availability: AVAILABILITY,
      answeredWithin2s: ANSWERED_WITHIN_2S,
      rtoMs: ZONE_SILENT_MS,
      longestGapMs: ZONE_SILENT_MS,
    },
    notLive: null,
  };
}
