import type { SwarmMode } from '../../sim/plan/draw.ts';

/**
 * A deliberate bug (mutant). It is planted alone in a copy of the checkout, to show that a test or
 * the swarm of random simulations finds it.
 */
export interface Bug {
  /** The bug's name for `--only`. */
  readonly name: string;
  /** Description of what goes wrong. */
  readonly fault: string;
  /**
   * Name of the function that gets the bug, in whichever file, such as `advanceCommit`, `Raft.tick`
   * or `RaftLog.constructor`. A class or folder before the name resolves ambiguity:
   * `consensus/Log.append`.
   */
  readonly in: string;
  /** Source text that occurs exactly once in the function, ignoring white space. Keep it short. */
  readonly find: string;
  /** Replacement for `find`. If absent, the whole statement that contains `find` is removed. */
  readonly replace?: string;
}

/** A bug that one named test must catch. */
export interface TestBug extends Bug {
  /**
   * The test's title without those of its `describe` blocks, or the common start of a table of
   * tests' titles.
   */
  readonly test: string;
  /**
   * File name of the test, needed only for a suite that several files share. Other tests are found
   * by title.
   */
  readonly testFile?: string;
}

/** A bug that the swarm of random simulations must catch. */
export interface SwarmBug extends Bug {
  /**
   * Set if one of the first seeds finds the bug within seconds. `--sample` draws only from such
   * bugs.
   */
  readonly quick?: true;
  /** Seed at which the hunt starts, for a bug that few plans expose. */
  readonly firstSeed?: number;
  /** Makes the hunt use the small plans that `drill swarm` draws with this flag. */
  readonly plans?: SwarmMode;
  /**
   * Makes the hunt use only plans with notes. All other hunts strip notes and blocks from their
   * plans.
   */
  readonly notes?: true;
  /** Makes the hunt use only plans with resends of parts of requests, which other hunts strip. */
  readonly resends?: true;
}

/** The edit that plants a bug: `text` replaces the characters from `start` to `end` of the file. */
export interface BugEdit {
  readonly path: string;
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

type ByTopic<T> = Readonly<Record<string, readonly T[]>>;

export function allOf<T extends Bug>(
  topics: ByTopic<T>,
): readonly (T & { readonly topic: string })[] {
  return Object.entries(topics).flatMap(([topic, bugs]) => bugs.map((bug) => ({ ...bug, topic })));
}
