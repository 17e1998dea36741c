import type { Drill } from './drill.ts';
import { MINUTE_MS, USUAL_LOAD } from './parts.ts';
import { needsThreeServers } from './roles.ts';

/** With the costs in costs.json, three servers answer some 32,000 requests a second on one core. */
const SURGE_PER_SECOND = 96_000;
/**
 * Whoever pays at a counter waits no longer. What had no turn by then is not sent any more, and
 * nobody knows what became of the rest.
 */
const PATIENCE_MS = 4_000;

export const overload: Drill = {
  name: 'overload',
  hypothesis:
    'Servers that are offered three times their capacity keep working at about that capacity, still serve small clients, and recover soon afterwards.',
  topology: '1-1-1',
  weights: '1:1:0',
  units: 4,
  durationMs: MINUTE_MS,
  cores: 1,
  load: {
    ...USUAL_LOAD,
    perSecond: 1_000,
    surge: { perSecond: SURGE_PER_SECOND, from: 1 / 3, to: 2 / 3 },
    patienceMs: PATIENCE_MS,
  },
  faults: () => [],
  unfit: needsThreeServers,
  bounds: {
    leadersMoved: 0,
    // These had begun when their client's time was over. In most runs it is a few in a thousand.
    unknown: 0.01,
    timesSent: 1.2,
    surgeGoodput: 0.8,
    surgeSmallP99Ms: 1_000,
    calmAfterSurgeMs: 5_000,
  },
  notLive: 'the capacity of real servers depends on the machine',
};
