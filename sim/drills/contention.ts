import { between, DEFAULT_SETUP } from './common.ts';
import type { Drill } from './drill.ts';

export const contention: Drill = {
  name: 'contention',
  hypothesis:
    'While all clients pay into, sweep and close the same few accounts, and a server crashes, every answer is one that a single ledger would give.',
  ...DEFAULT_SETUP,
  load: {
    contended: true,
    perSecond: 100,
    accounts: 8,
    popularity: 'uniform',
    shape: 'steady',
    crossings: 0,
    twoPhase: 0.2,
    chains: 0.2,
    reads: 0.3,
    repeats: 0.05,
    special: 0.15,
    unnamed: 0.1,
    idClashes: 0.03,
    nobodys: 0.05,
    batches: 0.15,
    consistent: 0.4,
  },
  faults: (durationMs, { server }) => [
    between(durationMs, 1 / 3, 2 / 3, { kind: 'crash', at: server }),
  ],
  bounds: { failed: 0 },
  notLive: null,
};
