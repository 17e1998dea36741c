import {
  quorumReachedInZones,
  reachedInTwoCities,
  UNKNOWN_ZONE,
} from '../../../consensus/quorum.ts';
import type { ServerId } from '../../../consensus/types.ts';
import type { Site, SiteOf, Survives } from '../topology.ts';

/** Each kind of risk outweighs all that the lesser kinds can add up to in a list of five. */
const ZONE_LOSS = 10_000;
const CITY_LOSS = 100;

/**
 * Weighs what a unit on these servers has to fear; less is better. Worst is a zone whose loss would
 * stop the unit, then such a city if commits are to survive one, then two copies in one zone.
 */
export function riskOf(servers: readonly ServerId[], siteOf: SiteOf, survives: Survives): number {
  const zones = countsBy('zone', servers, siteOf);
  const cityLoss = survives === 'city' ? excessOf(countsBy('city', servers, siteOf)) : 0;
  const crowding = zones.reduce((sum, count) => sum + count * count, 0);
  return ZONE_LOSS * excessOf(zones) + CITY_LOSS * cityLoss + crowding;
}

/** True if these servers keep a majority without any one zone, or city. */
export function outlivesLossOf(
  lost: keyof Site,
  servers: readonly ServerId[],
  siteOf: SiteOf,
): boolean {
  return excessOf(countsBy(lost, servers, siteOf)) === 0;
}

/** Counts the zones, or cities, in which these servers stand. */
export function countOf(what: keyof Site, servers: readonly ServerId[], siteOf: SiteOf): number {
  return countsBy(what, servers, siteOf).length;
}

/** True if the voters could commit with only the answering ones of them. */
export function canCommit(
  voters: readonly ServerId[],
  isAnswering: (server: ServerId) => boolean,
  siteOf: SiteOf,
  survives: Survives,
): boolean {
  const numberOf = (what: keyof Site) => (server: ServerId) => {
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

function countsBy(what: keyof Site, servers: readonly ServerId[], siteOf: SiteOf): number[] {
  const names: (string | undefined)[] = [];
  const counts: number[] = [];
  for (const server of servers) {
    const name = siteOf(server)?.[what];
    const at = names.includes(name) ? names.indexOf(name) : names.push(name) - 1;
    counts[at] = (counts[at] ?? 0) + 1;
  }
  return counts;
}

/** The largest group has this many servers more than could be lost. */
function excessOf(counts: readonly number[]): number {
  const all = counts.reduce((sum, count) => sum + count, 0);
  return Math.max(0, Math.max(0, ...counts) - Math.floor((all - 1) / 2));
}
