import { AVAILABILITY, between, cityLinks, DEFAULT_SETUP, ZONE_SILENT_MS } from './common.ts';
import type { Drill } from './drill.ts';
import { needsFarMinority } from './roles.ts';

export const cityPartition: Drill = {
  name: 'city-partition',
  hypothesis: ({ farCity }) =>
    `While ${farCity} is cut off, the other zones serve all units. What it had acknowledged stays valid, and it catches up afterwards.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) =>
    cityLinks(roles, roles.farCity).map((link) =>
      between(durationMs, 1 / 3, 2 / 3, { kind: 'cut', ...link }),
    ),
  unfit: needsFarMinority,
  bounds: { availability: AVAILABILITY, longestGapMs: ZONE_SILENT_MS },
  hasFixedRecoveryBounds: true,
  notLive: null,
};
