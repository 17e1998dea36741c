import { preferredLeader, zoneOfServer } from '../../server/core/topology.ts';
import { LoadAccounts } from '../load/accounts.ts';
import { HOT_ACCOUNT } from '../load/popularity.ts';
import {
  ANSWERED_WITHIN_2S,
  AVAILABILITY,
  between,
  DEFAULT_LOAD,
  MINUTE_MS,
  PROCESS_KILLED_MS,
} from './common.ts';
import type { Drill } from './drill.ts';

export const hotAccount: Drill = {
  name: 'hot-account',
  hypothesis:
    'With half of all transfers on one account its unit keeps up, and the loss of a leader costs it no more than any other.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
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
  bounds: {
    availability: AVAILABILITY,
    answeredWithin2s: ANSWERED_WITHIN_2S,
    rtoMs: PROCESS_KILLED_MS,
  },
  notLive: null,
};
