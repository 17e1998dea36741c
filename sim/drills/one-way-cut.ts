import { between, DEFAULT_SETUP, STAYS_AVAILABLE, ZONE_SILENT_MS, zoneLinks } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const oneWayCut: Drill = {
  name: 'one-way-cut',
  hypothesis:
    'When a leading zone can send to the other zones but receives nothing from them, it steps down by itself, and they take over.',
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) =>
    zoneLinks(roles, roles.leading).map(({ from, to }) =>
      between(durationMs, 1 / 3, 2 / 3, { kind: 'cut', from: to, to: from, oneWay: true }),
    ),
  unfit: needsThreeZones,
  bounds: { ...STAYS_AVAILABLE, rtoMs: ZONE_SILENT_MS, longestGapMs: ZONE_SILENT_MS },
  notLive: null,
};
