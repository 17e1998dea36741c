/**
 * Votes, commits, reads and the leader's check of its quorum all count majorities here, so that no
 * second formula can differ.
 *
 * Each of several sets of voters must agree by majority: a joint membership has two sets, any other
 * has one. An empty set agrees with everything.
 */
import type { ServerId } from './types.ts';

export type VoterSets = readonly (readonly ServerId[])[];

export function majority(size: number): number {
  return Math.floor(size / 2) + 1;
}

/**
 * Returns the highest number that a quorum has reached. With what each voter holds of the log, this
 * is the index that may be committed.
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
 * A commit must survive the loss of any one zone, even where a majority of voters lives in a single
 * one. So the voters that hold it must also stand in two zones, if their set has two. Elections
 * need no such rule, for their majority meets that of any commit.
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
 * Returns what members of two cities have reached, with a vote or without: a learner's disk outlives
 * a city as well as a voter's. Unlike voters in one zone, members in one city reach nothing, for
 * whoever asked for two cities must never be served by one.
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

/** A server has this zone, and this city, until it is known. */
export const UNKNOWN_ZONE = -1;

/**
 * Returns the second highest of what the zones have reached, or no bound for a set in one zone. A
 * voter of unknown zone makes no second one, for it may stand in any. What all voters have reached
 * misses no zone.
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
 * An election is lost as soon as one set can't win any more. `vote` returns undefined while a voter
 * has not answered.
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
