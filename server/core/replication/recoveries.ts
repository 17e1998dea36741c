import { RECOVERIES_LOG_MS } from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import type { RaftGroup } from './group.ts';

/**
 * Tracks this server's replicas that lost entries to log corruption. It logs a periodic warning for
 * each, and a message when it has recovered.
 */
export class RecoveryReporter {
  readonly #log: LogLine;
  #groups: readonly RaftGroup[];
  #dueMs = 0;

  /**
   * `corrupt` lists the affected groups. Corruption is found only at startup, so none is added
   * later.
   */
  constructor(corrupt: readonly RaftGroup[], log: LogLine) {
    this.#groups = corrupt;
    this.#log = log;
  }

  get groups(): readonly RaftGroup[] {
    return this.#groups.filter(({ raft }) => raft.recovering);
  }

  /** Logs the progress of recovery. `held` lists the groups that this server currently has. */
  step(nowMs: number, held: readonly RaftGroup[]): void {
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
