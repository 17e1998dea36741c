import type { SmallPlans } from '../../sim/plan/draw.ts';

/**
 * A bug is planted in a copy of the checkout, one at a time, to show that a test or the swarm finds
 * it.
 */
export interface Bug {
  /** `--only` takes this name. */
  readonly name: string;
  /** The text says what goes wrong. */
  readonly fault: string;
  /**
   * The function that holds the bug, such as `advanceCommit`, `Raft.tick` or `RaftLog.constructor`,
   * wherever it lies. A class or folder before the name tells functions apart:
   * `consensus/Log.append`.
   */
  readonly in: string;
  /**
   * This text stands once in the function, and should be as short as it can. White space doesn't
   * count.
   */
  readonly find: string;
  /** The text is replaced by this, or else the whole statement that holds it is taken out. */
  readonly replace?: string;
}

/** One test must find this bug. */
export interface TestBug extends Bug {
  /**
   * The title of the test, without those of the blocks around it, or how all titles of a table of
   * tests begin.
   */
  readonly test: string;
  /** Tests are found by their titles. A suite that several files share names these files here. */
  readonly testFile?: string;
}

/** The swarm of random runs must find this bug. */
export interface SwarmBug extends Bug {
  /** One of the first seeds finds the bug within seconds, so that samples are drawn from these. */
  readonly quick?: true;
  /** Few plans have what this bug needs, so its hunt begins at a seed whose plan has. */
  readonly firstSeed?: number;
  /** The hunt has the small plans that `drill swarm` draws with this flag. */
  readonly plans?: SmallPlans;
  /** The hunt has only plans with notes. In all other hunts the plans lose their notes and blocks. */
  readonly notes?: true;
}

type ByTopic<T> = Readonly<Record<string, readonly T[]>>;

export function allOf<T extends Bug>(
  topics: ByTopic<T>,
): readonly (T & { readonly topic: string })[] {
  return Object.entries(topics).flatMap(([topic, bugs]) => bugs.map((bug) => ({ ...bug, topic })));
}
