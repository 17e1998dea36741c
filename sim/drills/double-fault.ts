import {
  between,
  DEFAULT_SETUP,
  loseZone,
  STAYS_AVAILABLE,
  ZONE_SILENT_MS,
  zoneLinks,
} from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const doubleFault: Drill = {
  name: 'double-fault',
  hypothesis: ({ leading, second }) =>
    `While ${leading} is down, the links between ${second} and the rest become slow. All units keep serving, with higher latency.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) => {
    const zones = roles.zones.filter((zone) => zone !== roles.leading);
    return [
      ...loseZone(roles, Math.round(durationMs / 4), Math.round(durationMs / 2)),
      ...zoneLinks({ zones }, roles.second).map((link) =>
        between(durationMs, 1 / 3, 2 / 3, { kind: 'delay', ms: 30, jitterMs: 20, ...link }),
      ),
    ];
  },
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, rtoMs: ZONE_SILENT_MS, longestGapMs: ZONE_SILENT_MS },
  notLive: null,
};
