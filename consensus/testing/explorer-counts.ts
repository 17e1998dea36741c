/**
 * How often random walks have hit each kind of event. Each must occur within `PATHS_STEPS` steps,
 * because a walk that misses the rare paths proves little.
 */
interface PathCounts {
  elections: number;
  crashes: number;
  commits: number;
  reads: number;
  /** Leadership transfers in which the transferee took over. */
  transfers: number;
  resignations: number;
  /** Truncations, in which another leader's entries replaced a log's tail. */
  truncations: number;
  /** Membership entries that a truncation rolled back. */
  membershipsTakenBack: number;
  compactions: number;
  /** Snapshots that replaced a log. */
  snapshots: number;
  simpleChanges: number;
  /** Joint changes whose end was committed. */
  jointChanges: number;
  learnersPromoted: number;
  /** Times that a disk lost acknowledged entries. */
  losses: number;
  /** Losses of entries that left no intact majority. */
  lossesOfMost: number;
  recoveries: number;
}

export interface ExplorerReport extends PathCounts {
  steps: number;
  highestTerm: number;
}

const PATHS_STEPS = 200_000;

export function noCounts(): ExplorerReport {
  return {
    steps: 0,
    highestTerm: 0,
    elections: 0,
    crashes: 0,
    commits: 0,
    reads: 0,
    transfers: 0,
    resignations: 0,
    truncations: 0,
    membershipsTakenBack: 0,
    compactions: 0,
    snapshots: 0,
    simpleChanges: 0,
    jointChanges: 0,
    learnersPromoted: 0,
    losses: 0,
    lossesOfMost: 0,
    recoveries: 0,
  };
}

export function addCounts(sum: ExplorerReport, report: ExplorerReport): void {
  for (const name of NAMES) {
    if (name === 'highestTerm') sum[name] = Math.max(sum[name], report[name]);
    else sum[name] += report[name];
  }
}

/**
 * Returns the kinds of event that never occurred, or none if there were too few steps to expect
 * all.
 */
export function pathsMissed(report: ExplorerReport): string[] {
  return report.steps < PATHS_STEPS ? [] : NAMES.filter((name) => report[name] === 0);
}

const NAMES = Object.keys(noCounts()) as (keyof ExplorerReport)[];
