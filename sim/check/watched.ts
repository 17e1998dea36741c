import { type CheckedRun, type Checker, resultOf } from './checker.ts';

type Watched = Pick<CheckedRun, 'watch'> & Partial<Pick<CheckedRun, 'world'>>;

/** A single server sends no messages that could be watched. */
function hasPeers({ world }: Watched): boolean {
  return world?.places.length !== 1;
}

/** At most one server leads a unit in a term. */
export const oneLeader: Checker<Watched> = {
  name: 'one leader a term',
  appliesTo: hasPeers,
  check({ watch }) {
    return resultOf(this.name, watch.leadersSeen, watch.wrongLeaders);
  },
};

/** While a server's process lives neither its term goes back nor what it knows to be committed. */
export const noGoingBack: Checker<Pick<CheckedRun, 'watch'>> = {
  name: 'terms and commits never go back',
  check({ watch }) {
    return resultOf(this.name, watch.termsSeen, watch.wrongTerms);
  },
};

/**
 * Without a fault no leader moves, however much there is to do, since whoever takes over has as
 * much, and more that was lost.
 */
export const leadersStay: Checker<Pick<CheckedRun, 'isCalm' | 'moved' | 'world'>> = {
  name: 'leaders stay',
  appliesTo({ isCalm }) {
    return isCalm;
  },
  check({ moved, world }) {
    const wrong = moved.map((unit) => `unit ${unit} lost its leader, or got one`);
    return resultOf(this.name, world.topology.units, wrong);
  },
};

/**
 * All replicas apply the same entries with the same results, and what is committed once stays,
 * through every restart.
 */
export const sameLog: Checker = {
  name: 'committed log never changes',
  check({ watch }) {
    return resultOf(this.name, watch.entriesSeen, watch.wrongEntries);
  },
};

/**
 * No server votes twice in a term, or starts anew without its term, its vote, or what it has
 * acknowledged.
 */
export const keptPromises: Checker = {
  name: 'promises kept',
  appliesTo: hasPeers,
  check({ watch: { promised } }) {
    return resultOf(this.name, promised.made, promised.wrong);
  },
};

/** Whatever is committed lies on the disks of two zones, or of two cities if that is the rule. */
export const commitsRest: Checker = {
  name: 'commits rest on two zones or cities',
  check({ watch: { footing } }) {
    return resultOf(this.name, footing.commitsSeen, footing.wrongCommits);
  },
};

export const bothIsTrue: Checker = {
  name: 'arbiter says both only if true',
  appliesTo: ({ watch }) => watch.footing.bothSeen > 0,
  check({ watch: { footing } }) {
    return resultOf(this.name, footing.bothSeen, footing.wrongBoth);
  },
};

/** No commit waits for a new voter, or for a second city, that has yet to catch up. */
export const levelFirst: Checker = {
  name: 'level before it counts',
  appliesTo: ({ watch }) => watch.footing.changesSeen > 0,
  check({ watch: { footing } }) {
    return resultOf(this.name, footing.changesSeen, footing.wrongChanges);
  },
};

export const deletedRemembers: Checker = {
  name: 'deleted copies remembered',
  appliesTo: ({ watch }) => watch.returns.made > 0,
  check({ watch: { returns } }) {
    return resultOf(this.name, returns.made, returns.wrong);
  },
};

/** Copies move only once all servers can read of it, and one at a time into and out of a server. */
export const oneSnapshotAtATime: Checker = {
  name: 'one copy at a time',
  appliesTo: ({ watch }) => watch.moves.made > 0,
  check({ watch: { moves }, hasOnlyOrders }) {
    const wrong = [...moves.wrong, ...(hasOnlyOrders ? moves.leavingTogether : [])];
    return resultOf(this.name, moves.made, wrong);
  },
};
