import type { ServerId } from '../../../consensus/types.ts';

export interface Candidate {
  readonly id: ServerId;
  readonly zone: string;
}

/** A group may ask more of its voters than that any one zone may be lost. */
export interface VoterRules {
  readonly votersMax?: number;
  readonly perZoneMax?: number;
  /** If this is given, voters stand in two cities, and any one city may be lost if that can be. */
  readonly cityOf?: (server: ServerId) => string | undefined;
}

/**
 * Chooses voters so that any one zone may be lost: the others must be a majority without it, so no
 * zone holds half of the votes. The voters then stand in at least two zones, as each commit needs.
 *
 * As many as possible are chosen, the first ones first. Their number is odd, for one more would
 * survive no further failure and make each commit wait for one more. The result is null if there is
 * no such choice, as with one or two zones.
 */
export function zoneSafeVoters(
  candidates: readonly Candidate[],
  rules: VoterRules = {},
): readonly ServerId[] | null {
  const { votersMax = candidates.length, perZoneMax = votersMax, cityOf } = rules;
  const countMax = Math.min(votersMax, candidates.length);
  // If no choice outlives each city, one city may have all voters but one.
  for (const cityShare of cityOf === undefined ? [1] : [1, 2]) {
    for (let most = Math.floor((countMax - 1) / 2); most > 0; most -= 1) {
      const chosen: Candidate[] = [];
      const hasRoom = ({ id, zone }: Candidate) =>
        chosen.length <= 2 * most &&
        chosen.filter((one) => one.zone === zone).length < Math.min(most, perZoneMax) &&
        (cityOf === undefined ||
          chosen.filter((one) => cityOf(one.id) === cityOf(id)).length < cityShare * most);
      for (const candidate of candidates) if (hasRoom(candidate)) chosen.push(candidate);
      if (chosen.length === 2 * most + 1) return chosen.map(({ id }) => id);
    }
  }
  return null;
}

/** Takes up to `count` candidates, one from each zone in turn, the first ones first. */
export function inTurnsByZone<One extends Candidate>(
  candidates: readonly One[],
  count: number,
): readonly One[] {
  if (candidates.length <= count) return candidates;
  const turnOf = (one: One) => candidates.filter(({ zone }) => zone === one.zone).indexOf(one);
  return candidates.toSorted((a, b) => turnOf(a) - turnOf(b)).slice(0, count);
}
