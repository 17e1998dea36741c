import { RECOVERIES_LOG_MS } from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import type { Group } from './group.ts';

/**
 * The replicas of this server that lack entries because of rot. The log mentions them while there
 * are any, and says when each is whole again.
 */
export class Recoveries {
  readonly #log: LogLine;
  #groups: readonly Group[];
  #dueMs = 0;

  /** Losses are only found at start, so later groups never join the `damaged` ones. */
  constructor(damaged: readonly Group[], log: LogLine) {
    this.#groups = damaged;
    this.#log = log;
  }

  get groups(): readonly Group[] {
    return this.#groups.filter(({ raft }) => raft.recovering);
  }

  /** `held` are the groups that this server has now. */
  step(nowMs: number, held: readonly Group[]): void {
    if (this.#groups.length === 0) return;
    this.#groups = this.#groups.filter((group) => held.includes(group));
    const left = this.groups;
    for (const { unit } of this.#groups.filter((group) => !left.includes(group)))
      this.#log('info', 'log is repaired; all lost entries were fetched', { unit });
    this.#groups = left;
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + RECOVERIES_LOG_MS;
    for (const { unit, raft } of left) {
      const { recovery, lastIndex, leader } = raft.status();
      const text =
        leader === 0
          ? 'log is corrupt; waiting for a leader to fetch the lost entries from'
          : 'log is corrupt; fetching the lost entries';
      const heldIndex = recovery?.held?.index ?? 0;
      this.#log('warn', text, { unit, lastIndex, heldIndex, goalIndex: recovery?.goal, leader });
    }
  }
}
