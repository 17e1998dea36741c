import { DEFAULT_LOAD, DEFAULT_SETUP } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeServers } from './roles.ts';

export const starved: Drill = {
  name: 'starved',
  hypothesis:
    'Three servers that share 0.4 of a core are slow but keep working: accounts and transfers are still created, and each unit keeps its leader.',
  ...DEFAULT_SETUP,
  cores: 0.4,
  load: { ...DEFAULT_LOAD, perSecond: 20, accounts: 200, newAccounts: 0.1 },
  faults: () => [],
  unfit: needsThreeServers,
  bounds: { leadersMoved: 0, unknown: 0, failed: 0 },
  notLive: 'real servers use whatever processor time this machine has left',
};
