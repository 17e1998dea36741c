import type { Drill } from './drill.ts';
import { AVAILABILITY, between, MINUTE_MS, USUAL_LOAD, ZONE_SILENT_MS } from './parts.ts';

export const cityPartition: Drill = {
  name: 'city-partition',
  hypothesis:
    'While the two cities are partitioned, the zones of the first serve all units. What the second had acknowledged stays valid, and it catches up afterwards.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'cut', from: { city: 'hz' }, to: { city: 'sh' } }),
  ],
  bounds: { availability: AVAILABILITY, longestGapMs: ZONE_SILENT_MS },
  notLive: null,
};
