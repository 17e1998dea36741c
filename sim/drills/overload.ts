import { DEFAULT_LOAD, DEFAULT_SETUP } from './common.ts';
import type { Drill } from './drill.ts';
import { needsThreeServers } from './roles.ts';

/**
 * Extra requests per second during the surge: 3 times the 32,000 or so that three servers answer on
 * one core, with the costs in costs.json.
 */
const SURGE_PER_SECOND = 96_000;
/**
 * Time after which a client gives up on a request, like a customer at a counter. A request that is
 * still queued then is never sent, and the outcome of one that was sent is unknown.
 */
const TIMEOUT_MS = 4_000;

export const overload: Drill = {
  name: 'overload',
  hypothesis:
    'Servers that are offered three times their capacity keep working at about that capacity, still serve small clients, and recover soon afterwards.',
  ...DEFAULT_SETUP,
  cores: 1,
  load: {
    ...DEFAULT_LOAD,
    perSecond: 1_000,
    surge: { perSecond: SURGE_PER_SECOND, from: 1 / 3, to: 2 / 3 },
    patienceMs: TIMEOUT_MS,
  },
  faults: () => [],
  unfit: needsThreeServers,
  bounds: {
    leadersMoved: 0,
    // Requests that were in flight when their client timed out: usually a few in 1,000.
    unknown: 0.01,
    timesSent: 1.2,
    surgeGoodput: 0.8,
    surgeSmallP99Ms: 1_000,
    calmAfterSurgeMs: 5_000,
  },
  notLive: 'the capacity of real servers depends on the machine',
};
