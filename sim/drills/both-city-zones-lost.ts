import type { Drill } from './drill.ts';
import { DARK_MS, FAIL_BACK_MS, MINUTE_MS, USUAL_LOAD } from './parts.ts';

export const bothCityZonesLost: Drill = {
  name: 'both-city-zones-lost',
  hypothesis:
    'While both zones of the main city are down, nothing is booked, because one zone alone must not commit. When they return, all units resume with every acknowledged transfer.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: USUAL_LOAD,
  faults: (durationMs) => {
    const city = { city: 'hz' };
    const atMs = Math.round(durationMs / 3);
    const forMs = Math.round(durationMs / 6);
    return [
      { atMs, forMs: forMs + DARK_MS, what: { kind: 'cut', from: city, to: { city: 'sh' } } },
      { atMs: atMs + DARK_MS, forMs, what: { kind: 'crash', at: city } },
    ];
  },
  bounds: { stops: 'all units', failBackMs: FAIL_BACK_MS },
  notLive: null,
};
