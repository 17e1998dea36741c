import { DEFAULT_LOAD, FAIL_BACK_MS, loseMainCity, MINUTE_MS } from './common.ts';
import type { Drill } from './drill.ts';
import { needsMajorityInOneCity } from './roles.ts';

export const bothCityZonesLost: Drill = {
  name: 'both-city-zones-lost',
  hypothesis: ({ mainCity }) =>
    `While all zones of ${mainCity} are down, nothing is booked, because a minority must not commit. When they return, all units resume with every acknowledged transfer.`,
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  load: DEFAULT_LOAD,
  faults: (durationMs, roles) =>
    loseMainCity(roles, Math.round(durationMs / 3), Math.round(durationMs / 6)),
  unfit: needsMajorityInOneCity,
  bounds: { stops: 'all units', failBackMs: FAIL_BACK_MS },
  notLive: null,
};
