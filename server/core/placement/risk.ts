import {
  quorumReachedInZones,
  reachedInTwoCities,
  UNKNOWN_ZONE,
} from '../../../consensus/quorum.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { FailureDomain, ServerSite, SiteOf } from '../topology.ts';

/**
 * Weight, in a placement's risk score, of a zone whose loss would stop the unit. With up to 5
 * replicas, each kind of risk outweighs all lesser kinds together.
 */
const ZONE_LOSS = 10_000;
const CITY_LOSS = 100;

/**
 * Scores the failure risk of a unit on these servers; lower is better. Worst is a zone whose loss
 * would stop the unit, then such a city if commits must survive one, then two replicas in one zone.
 */
export function riskOf(
  servers: readonly ServerId[],
  siteOf: SiteOf,
  survives: FailureDomain,
): number {
  const zones = countsBy('zone', servers, siteOf);
  const cityLoss = survives === 'city' ? excessOf(countsBy('city', servers, siteOf)) : 0;
  const crowding = zones.reduce((sum, count) => sum + count * count, 0);
  return ZONE_LOSS * excessOf(zones) + CITY_LOSS * cityLoss + crowding;
}

/** Whether these servers keep a majority after the loss of any one zone, or any one city. */
export function outlivesLossOf(
  lost: keyof ServerSite,
  servers: readonly ServerId[],
  siteOf: SiteOf,
): boolean {
  return excessOf(countsBy(lost, servers, siteOf)) === 0;
}

/** Counts the distinct zones, or cities, of these servers. */
export function countOf(
  what: keyof ServerSite,
  servers: readonly ServerId[],
  siteOf: SiteOf,
): number {
  return countsBy(what, servers, siteOf).length;
}

/**
 * Whether the responding voters alone could commit: they are a majority, span two zones (unless all
 * voters are in one), and span two cities if `survives` is `city`.
 */
export function canCommit(
  voters: readonly ServerId[],
  isAnswering: (server: ServerId) => boolean,
  siteOf: SiteOf,
  survives: FailureDomain,
): boolean {
  const numberOf = (what: keyof ServerSite) => (server: ServerId) => {
    const name = siteOf(server)?.[what];
    return name === undefined
      ? UNKNOWN_ZONE
      : voters.findIndex((id) => siteOf(id)?.[what] === name);
  };
  const reached = (id: ServerId) => Number(isAnswering(id));
  return (
    quorumReachedInZones([voters], reached, numberOf('zone')) > 0 &&
    (survives === 'zone' || reachedInTwoCities(voters, reached, numberOf('city')) > 0)
  );
}

function countsBy(what: keyof ServerSite, servers: readonly ServerId[], siteOf: SiteOf): number[] {
  const names: (string | undefined)[] = [];
  const counts: number[] = [];
  for (const server of servers) {
    const name = siteOf(server)?.[what];
    const at = names.includes(name) ? names.indexOf(name) : names.push(name) - 1;
    counts[at] = (counts[at] ?? 0) + 1;
  }
  return counts;
}

/**
 * Given a unit's number of replicas in each zone (or city), returns by how many the largest count
 * exceeds what the unit can lose and keep a majority, or 0.
 */
function excessOf(counts: readonly number[]): number {
  const all = counts.reduce((sum, count) => sum + count, 0);
  return Math.max(0, Math.max(0, ...counts) - Math.floor((all - 1) / 2));
}
