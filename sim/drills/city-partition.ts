import type { Drill } from './drill.ts';
import {
  AVAILABILITY,
  between,
  cityLines,
  MINUTE_MS,
  USUAL_LOAD,
  ZONE_SILENT_MS,
} from './parts.ts';
import { needsFarMinority } from './roles.ts';

export const cityPartition: Drill = {
  name: 'city-partition',
  hypothesis: ({ farCity }) =>
    `While ${farCity} is cut off, the other zones serve all units. What it had acknowledged stays valid, and it catches up afterwards.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs, roles) =>
    cityLines(roles, roles.farCity).map((line) =>
      between(durationMs, 1 / 3, 2 / 3, { kind: 'cut', ...line }),
    ),
  unfit: needsFarMinority,
  bounds: { availability: AVAILABILITY, longestGapMs: ZONE_SILENT_MS },
  needsNoElection: true,
  notLive: null,
};
