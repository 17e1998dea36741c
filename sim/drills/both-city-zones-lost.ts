import { DEFAULT_SETUP, FAIL_BACK_MS, loseMainCity } from './common.ts';
import type { Drill } from './drill.ts';
import { needsMajorityInOneCity } from './roles.ts';

export const bothCityZonesLost: Drill = {
  name: 'both-city-zones-lost',
  hypothesis: ({ mainCity }) =>
    `While all zones of ${mainCity} are down, nothing is booked, because a minority must not commit. When they return, all units resume with every acknowledged transfer.`,
  ...DEFAULT_SETUP,
  faults: (durationMs, roles) =>
    loseMainCity(roles, Math.round(durationMs / 3), Math.round(durationMs / 6)),
  unfit: needsMajorityInOneCity,
  bounds: { stops: 'all units', failBackMs: FAIL_BACK_MS },
  notLive: null,
};
