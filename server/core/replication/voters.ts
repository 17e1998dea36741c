import type { ServerId } from '../../../consensus/types.ts';

export interface VoterCandidate {
  readonly id: ServerId;
  readonly zone: string;
}

/** Constraints on a group's voters, beyond surviving the loss of any one zone. */
export interface VoterRules {
  readonly votersMax?: number;
  readonly perZoneMax?: number;
  /**
   * Returns a server's city. If given, voters must be in at least two cities, and should survive
   * the loss of any one city.
   */
  readonly cityOf?: (server: ServerId) => string | undefined;
}

/**
 * Chooses voters that keep a majority after the loss of any one zone, or returns null if that is
 * impossible, as with 1 or 2 zones. It takes as many as possible, preferring earlier candidates.
 * Their number is odd, because one more would tolerate no further failure and slow each commit.
 */
export function zoneSafeVoters(
  candidates: readonly VoterCandidate[],
  rules: VoterRules = {},
): readonly ServerId[] | null {
  const { votersMax = candidates.length, perZoneMax = votersMax, cityOf } = rules;
  const countMax = Math.min(votersMax, candidates.length);
  // If no choice survives the loss of every city, one city may have all voters but one.
  for (const cityShare of cityOf === undefined ? [1] : [1, 2]) {
    for (let most = Math.floor((countMax - 1) / 2); most > 0; most -= 1) {
      const chosen: VoterCandidate[] = [];
      const fits = ({ id, zone }: VoterCandidate) =>
        chosen.length <= 2 * most &&
        chosen.filter((one) => one.zone === zone).length < Math.min(most, perZoneMax) &&
        (cityOf === undefined ||
          chosen.filter((one) => cityOf(one.id) === cityOf(id)).length < cityShare * most);
      for (const candidate of candidates) if (fits(candidate)) chosen.push(candidate);
      if (chosen.length === 2 * most + 1) return chosen.map(({ id }) => id);
    }
  }
  return null;
}

/** Takes up to `count` candidates, round robin across zones, preferring earlier ones. */
export function roundRobinByZone<One extends VoterCandidate>(
  candidates: readonly One[],
  count: number,
): readonly One[] {
  if (candidates.length <= count) return candidates;
  const rankOf = (one: One) => candidates.filter(({ zone }) => zone === one.zone).indexOf(one);
  return candidates.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, count);
}
