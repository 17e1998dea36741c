/**
 * Quorum arithmetic. Votes, commits, reads and CheckQuorum all use these functions, so that they
 * can't disagree.
 */
import type { ServerId } from './types.ts';

/**
 * Sets of voters, each of which must agree by a majority: 2 in a joint membership, otherwise 1. An
 * empty set agrees with everything.
 */
export type VoterSets = readonly (readonly ServerId[])[];

export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}

/**
 * Returns the highest number that a quorum has reached. With each voter's match index as `reached`,
 * it is the index that may be committed.
 */
export function quorumReached(sets: VoterSets, reached: (id: ServerId) => number): number {
  let lowest = Number.MAX_SAFE_INTEGER;
  for (const voters of sets) {
    if (voters.length === 0) continue;
    const values = voters.map(reached).sort(ascending);
    lowest = Math.min(lowest, values[voters.length - majority(voters.length)] as number);
  }
  return lowest;
}

/**
 * Returns the highest number that a quorum has reached, with voters in at least 2 zones if their
 * set spans that many. A commit then survives the loss of any one zone, even one that has a
 * majority of the voters. Elections need no such rule, because their majority intersects that of
 * any commit.
 */
export function quorumReachedInZones(
  sets: VoterSets,
  reached: (id: ServerId) => number,
  zoneOf: (id: ServerId) => number,
): number {
  let lowest = quorumReached(sets, reached);
  for (const voters of sets) lowest = Math.min(lowest, secondZoneReached(voters, reached, zoneOf));
  return lowest;
}

/**
 * Returns the highest number that members in 2 different cities (regions) have reached. Learners
 * count too, because their disks survive a city's loss as well as a voter's. It is 0 if all members
 * are in one city, because the two-city rule must never be silently weakened.
 */
export function reachedInTwoCities(
  members: readonly ServerId[],
  reached: (id: ServerId) => number,
  cityOf: (id: ServerId) => number,
): number {
  const second = secondZoneReached(members, reached, cityOf);
  return second === NO_BOUND ? 0 : second;
}

const NO_BOUND = Number.MAX_SAFE_INTEGER;

/** The zone or city number of a server whose location is not known yet. */
export const UNKNOWN_ZONE = -1;

/**
 * Returns the highest number that voters in 2 different zones have reached, or NO_BOUND if all are
 * in one zone. A voter of unknown zone never counts as the second zone, because it may be in any. A
 * number that all voters have reached always qualifies.
 */
function secondZoneReached(
  voters: readonly ServerId[],
  reached: (id: ServerId) => number,
  zoneOf: (id: ServerId) => number,
): number {
  let best = -1;
  let bestZone = UNKNOWN_ZONE;
  let all = Number.MAX_SAFE_INTEGER;
  let areKnown = true;
  for (const id of voters) {
    all = Math.min(all, reached(id));
    if (zoneOf(id) === UNKNOWN_ZONE) areKnown = false;
    else if (reached(id) > best) {
      best = reached(id);
      bestZone = zoneOf(id);
    }
  }
  let second = -1;
  for (const id of voters) {
    const zone = zoneOf(id);
    if (zone !== bestZone && zone !== UNKNOWN_ZONE) second = Math.max(second, reached(id));
  }
  if (!areKnown) return Math.max(second, all);
  return second < 0 ? NO_BOUND : second;
}

type VoteOutcome = 'won' | 'lost' | 'pending';

/**
 * Tallies an election, which is lost as soon as one set of voters can no longer reach a majority.
 * `vote` returns undefined for a voter that has not replied.
 */
export function voteOutcome(
  sets: VoterSets,
  vote: (id: ServerId) => boolean | undefined,
): VoteOutcome {
  let outcome: VoteOutcome = 'won';
  for (const voters of sets) {
    if (voters.length === 0) continue;
    let granted = 0;
    let open = 0;
    for (const id of voters) {
      const answer = vote(id);
      if (answer === undefined) open++;
      else if (answer) granted++;
    }
    const needed = majority(voters.length);
    if (granted + open < needed) return 'lost';
    if (granted < needed) outcome = 'pending';
  }
  return outcome;
}

export function isQuorum(sets: VoterSets, has: (id: ServerId) => boolean): boolean {
  return voteOutcome(sets, has) === 'won';
}

function ascending(a: number, b: number): number {
  return a - b;
}
