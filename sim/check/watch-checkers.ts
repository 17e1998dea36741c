// Checkers that report what the observers in watch.ts have found during the run.

import { type CheckedRun, type Checker, checkResult } from './checker.ts';

type Watched = Pick<CheckedRun, 'watch'> & Partial<Pick<CheckedRun, 'world'>>;

/** Whether the cluster has more than one server. A single server sends no messages to observe. */
function hasPeers({ world }: Watched): boolean {
  return world?.places.length !== 1;
}

/** Checks Raft's election safety: at most one server leads a unit in each term. */
export const oneLeader: Checker<Watched> = {
  name: 'one leader a term',
  appliesTo: hasPeers,
  check({ watch }) {
    return checkResult(this.name, watch.leadersSeen, watch.wrongLeaders);
  },
};

/** Checks that a replica's term and commit index never decrease while its process lives. */
export const termsMonotonic: Checker<Pick<CheckedRun, 'watch'>> = {
  name: 'terms and commits never go back',
  check({ watch }) {
    return checkResult(this.name, watch.termsSeen, watch.wrongTerms);
  },
};

/**
 * Checks that no leader changes in a run without faults, however high the load. A new leader would
 * face the same load, plus the work that was lost.
 */
export const leadersStay: Checker<Pick<CheckedRun, 'isFaultFree' | 'leaderChanges' | 'world'>> = {
  name: 'leaders stay',
  appliesTo({ isFaultFree }) {
    return isFaultFree;
  },
  check({ leaderChanges, world }) {
    const wrong = leaderChanges.map((unit) => `unit ${unit} lost its leader, or got one`);
    return checkResult(this.name, world.topology.units, wrong);
  },
};

/**
 * Checks Raft's state machine safety: all replicas apply the same entries with the same results,
 * also after restarts.
 */
export const sameLog: Checker = {
  name: 'committed log never changes',
  check({ watch }) {
    return checkResult(this.name, watch.entriesSeen, watch.wrongEntries);
  },
};

/**
 * Checks that no server votes twice in a term, or restarts without its term, its vote or the
 * entries that it has acknowledged.
 */
export const promisesKept: Checker = {
  name: 'promises kept',
  appliesTo: hasPeers,
  check({ watch: { persistence } }) {
    return checkResult(this.name, persistence.made, persistence.wrong);
  },
};

/**
 * Checks that every committed entry is on disk in two zones, or in two cities if the cluster
 * requires that.
 */
export const commitsDurable: Checker = {
  name: 'commits rest on two zones or cities',
  check({ watch: { quorums } }) {
    return checkResult(this.name, quorums.commitsSeen, quorums.wrongCommits);
  },
};

/** Checks that no entry is stamped, and no hold expires, ahead of a majority's clocks. */
export const timeReached: Checker = {
  name: "time within a majority's clocks",
  check({ watch: { ledgerTime } }) {
    return checkResult(this.name, ledgerTime.made, ledgerTime.wrong);
  },
};

/**
 * Checks that the server in the remote city has every commit whenever the external tie-breaker
 * (arbiter) records that both cities have them all.
 */
export const arbiterTruthful: Checker = {
  name: 'arbiter says both only if true',
  appliesTo: ({ watch }) => watch.quorums.bothSeen > 0,
  check({ watch: { quorums } }) {
    return checkResult(this.name, quorums.bothSeen, quorums.wrongBoth);
  },
};

/**
 * Checks that a new voter, or a newly required second city, has caught up before commits depend on
 * it.
 */
export const caughtUpFirst: Checker = {
  name: 'level before it counts',
  appliesTo: ({ watch }) => watch.quorums.changesSeen > 0,
  check({ watch: { quorums } }) {
    return checkResult(this.name, quorums.changesSeen, quorums.wrongChanges);
  },
};

/**
 * Checks that a server which has deleted a replica never votes for a log that is missing what the
 * replica had acknowledged.
 */
export const deletionsRemembered: Checker = {
  name: 'deleted copies remembered',
  appliesTo: ({ watch }) => watch.deletions.made > 0,
  check({ watch: { deletions } }) {
    return checkResult(this.name, deletions.made, deletions.wrong);
  },
};

/**
 * Checks that only one replica at a time moves to a server. In a run without failures, also only
 * one at a time moves away from a server.
 */
export const oneMoveAtATime: Checker = {
  name: 'one copy at a time',
  appliesTo: ({ watch }) => watch.moves.made > 0,
  check({ watch: { moves }, hasOnlyCommands }) {
    const wrong = [...moves.wrong, ...(hasOnlyCommands ? moves.leavingTogether : [])];
    return checkResult(this.name, moves.made, wrong);
  },
};
