import { preferredLeader, zoneOfServer } from '../../server/core/topology.ts';
import { LoadAccounts } from '../load/accounts.ts';
import { HOT_ACCOUNT } from '../load/popularity.ts';
import {
  between,
  DEFAULT_LOAD,
  DEFAULT_SETUP,
  PROCESS_KILLED_MS,
  STAYS_AVAILABLE,
} from './common.ts';
import type { Drill } from './drill.ts';

export const hotAccount: Drill = {
  name: 'hot-account',
  hypothesis:
    'With half of all transfers on one account its unit keeps up, and the loss of a leader costs it no more than any other.',
  ...DEFAULT_SETUP,
  load: { ...DEFAULT_LOAD, popularity: 'one hot' },
  faults: (durationMs, { topology }) => {
    const { unitOf } = new LoadAccounts(
      DEFAULT_LOAD.accounts,
      topology.units,
      false,
      topology.spareUnits,
    );
    const { name } = zoneOfServer(topology, preferredLeader(topology, unitOf[HOT_ACCOUNT]!))!;
    return [between(durationMs, 1 / 3, 2 / 3, { kind: 'crash', at: { zone: name } })];
  },
  bounds: { ...STAYS_AVAILABLE, rtoMs: PROCESS_KILLED_MS },
  notLive: null,
};
