import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  DEFAULT_LOAD,
  loseZone,
  MINUTE_MS,
  recoveryText,
  ZONE_SILENT_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

export const zoneLoss = zoneLossOf();

/**
 * Returns the drill that loses `zone` for good. The default is the zone that leads the most units.
 */
export function zoneLossOf(zone?: string): Drill {
  return {
    name: zone === undefined ? 'zone-loss' : `zone-loss-${zone}`,
    ...(zone !== undefined && { zone }),
    hypothesis: ({ leading }, bounds) =>
      `When ${zone ?? leading} stops responding permanently, the other zones serve all units within ${recoveryText(bounds)}, and no acknowledged transfer is lost.`,
    topology: '1-1-1',
    weights: '1:1:0',
    units: 4,
    durationMs: MINUTE_MS,
    load: DEFAULT_LOAD,
    faults: (durationMs, roles) => loseZone(roles, Math.round(durationMs / 3), null, zone),
    bounds: {
      availability: AVAILABILITY,
      answeredWithin2s: ANSWERED_WITHIN_2S,
      rtoMs: ZONE_SILENT_MS,
      longestGapMs: ZONE_SILENT_MS,
    },
    notLive: null,
  };
}
