import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  MINUTE_MS,
  ZONE_SILENT_MS,
  zoneLinks,
} from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeZones } from './roles.ts';

export const oneWayCut: Drill = {
  name: 'one-way-cut',
  hypothesis:
    'When a leading zone can send to the other zones but receives nothing from them, it steps down by itself, and they take over.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, roles) =>
    zoneLinks(roles, roles.leading).map(({ from, to }) =>
      between(durationMs, 1 / 3, 2 / 3, { kind: 'cut', from: to, to: from, oneWay: true }),
    ),
  unfit: needsThreeZones,
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: ZONE_SILENT_MS,
    longestGapMs: ZONE_SILENT_MS,
  },
  notLive: null,
};
