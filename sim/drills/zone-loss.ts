import {
  DEFAULT_SETUP,
  loseZone,
  recoveryText,
  STAYS_AVAILABLE,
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
    ...DEFAULT_SETUP,
    faults: (durationMs, roles) => loseZone(roles, Math.round(durationMs / 3), null, zone),
    bounds: { ...STAYS_AVAILABLE, rtoMs: ZONE_SILENT_MS, longestGapMs: ZONE_SILENT_MS },
    notLive: null,
  };
}
