import type { TimedFault } from '../plan/plan.ts';
import { FIVE_ROOMS } from '../world/topologies.ts';
import type { Drill } from './drill.ts';
import { DARK_MS, MINUTE_MS, USUAL_LOAD } from './parts.ts';

const FIRST_CITY = { city: 'hz' };

export const cityLoss = drillOf('city-loss', 'its processes die', 500, (atMs) => [crash(atMs)]);

export const citySilent = drillOf('city-silent', 'it falls silent', 2_000, (atMs) => [
  ...['sh', 'sz'].map(
    (city): TimedFault => ({
      atMs,
      forMs: null,
      what: { kind: 'cut', from: FIRST_CITY, to: { city } },
    }),
  ),
  crash(atMs + DARK_MS),
]);

function crash(atMs: number): TimedFault {
  return { atMs, forMs: null, what: { kind: 'crash', at: FIRST_CITY } };
}

function drillOf(
  name: string,
  how: string,
  withinMs: number,
  lose: (atMs: number) => TimedFault[],
): Drill {
  return {
    name,
    hypothesis: `With five zones in three cities and commits in two of them, the city that leads all units is lost as ${how}; the others serve all units within ${withinMs / 1_000} s, and no acknowledged transfer is lost.`,
    topology: FIVE_ROOMS,
    weights: '1:1:0',
    survives: 'city',
    units: 4,
    durationMs: MINUTE_MS,
    load: USUAL_LOAD,
    faults: (durationMs) => lose(Math.round(durationMs / 3)),
    bounds: { rtoMs: withinMs, longestGapMs: withinMs, failed: 0 },
    notLive: 'five zones are simulated only',
  };
}
