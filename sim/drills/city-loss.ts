import type { TimedFault } from '../plan/plan.ts';
import { FIVE_ZONES } from '../world/topologies.ts';
import { DEFAULT_SETUP, loseMainCity } from './common.ts';
import type { Drill } from './drill.ts';
import { type ClusterRoles, needsTwoCities, unitsLeftWithout } from './roles.ts';

export const cityLoss = drillOf('city-loss', 'its processes die', 500, ({ mainCity }, atMs) => [
  { atMs, forMs: null, what: { kind: 'crash', at: { city: mainCity } } },
]);

export const citySilent = drillOf('city-silent', 'it falls silent', 2_000, (roles, atMs) =>
  loseMainCity(roles, atMs, null),
);

/** Builds a drill in which a whole city is lost for good, and service resumes within `withinMs`. */
function drillOf(
  name: string,
  how: string,
  withinMs: number,
  lose: (roles: ClusterRoles, atMs: number) => TimedFault[],
): Drill {
  return {
    name,
    hypothesis: (roles) =>
      `The ${victimOf(roles) === roles.mainCity ? 'leading city' : 'city that most units need'}, ${victimOf(roles)}, is lost as ${how}; the others serve all units within ${withinMs / 1_000} s, and no acknowledged transfer is lost.`,
    ...DEFAULT_SETUP,
    topology: FIVE_ZONES,
    survives: 'city',
    faults: (durationMs, roles) =>
      lose({ ...roles, mainCity: victimOf(roles) }, Math.round(durationMs / 3)),
    unfit: needsTwoCities,
    bounds: { rtoMs: withinMs, longestGapMs: withinMs, failed: 0 },
    notLive: null,
  };
}

/** Returns the city whose loss stops the most units. The leading city wins a tie. */
function victimOf(roles: ClusterRoles): string {
  const left = (city: string): number => unitsLeftWithout(roles, city);
  return [roles.mainCity, ...roles.cities].sort((a, b) => left(a) - left(b))[0]!;
}
