import { ANSWERED_WITHIN_2S, DEFAULT_SETUP, isolate, ZONE_SILENT_MS, zoneLinks } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

const EVERY_MS = 1_000;
/** Length of each partition. It is below the election timeout, so the leaders stay in place. */
const CUT_MS = 200;

export const flap: Drill = {
  name: 'flap',
  hypothesis:
    "When a zone's links drop for 0.2 s in every second, its units pause only for those moments, and there are no repeated elections.",
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) => {
    const flaps = Math.floor(durationMs / 3 / EVERY_MS);
    return Array.from({ length: flaps }, (_, i) =>
      isolate(zoneLinks(roles, roles.leading), Math.round(durationMs / 3) + i * EVERY_MS, CUT_MS),
    ).flat();
  },
  unfit: needsThreeZones,
  // Half of the units are cut off for 0.2 s of each second during a third of the run, and must
  // resume each time.
  bounds: { availability: 0.9, answeredWithin2s: ANSWERED_WITHIN_2S, longestGapMs: ZONE_SILENT_MS },
  hasFixedRecoveryBounds: true,
  notLive: null,
};
