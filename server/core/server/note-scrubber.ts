import type { Books } from '../books/books.ts';
import { ERASURE_ROUND_MS, ERASURE_STEP_MS, ERASURE_WAIT_MS } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import type { Environment } from './environment.ts';

export type ErasingUnit = Pick<LedgerUnit, 'unit' | 'books' | 'hasDirtyErasure' | 'compactThrough'>;

/**
 * Timing of the background job that removes erased remittance information from the disk, in rounds.
 * `roundMs` is the minimum interval between rounds, `waitMs` the delay before one, and `stepMs` the
 * polling interval.
 */
export interface ErasureTimes {
  readonly roundMs: number;
  readonly waitMs: number;
  readonly stepMs: number;
}

const TIMES = { roundMs: ERASURE_ROUND_MS, waitMs: ERASURE_WAIT_MS, stepMs: ERASURE_STEP_MS };

type Indexes = Pick<Books, 'erasedIndex' | 'archivedIndex'>;

/**
 * A job in progress that removes erased or archived remittance information from one replica's
 * files. It covers the erasures and the archiving up to the inherited log indexes.
 */
interface Task extends Indexes {
  /**
   * The log index of the last erasure or archiving that this job covers. The replica's Raft log
   * must be compacted up to it, because earlier entries still contain the data.
   */
  readonly index: number;
  books: 'waiting' | 'scrubbing' | 'scrubbed';
}

/**
 * Physically removes transfers' erased and archived remittance information (notes) from this
 * server's files.
 * The notes are already overwritten or deleted in SQLite, but remain in its old pages, in partly
 * received snapshots, and in the log entries that created them. So the database is scrubbed, the
 * unit's log is compacted past the erasure, and the segments with those entries are purged. A
 * deleted replica learns of no later erasure, so its entries are purged without waiting for one.
 * A purge rewrites all units' entries, so erasures are batched into rounds. No progress is stored:
 * after a restart, the database and the log show what is left to do.
 */
export class NoteScrubber {
  readonly #units: readonly ErasingUnit[];
  readonly #log: Log;
  readonly #env: Pick<Environment, 'log' | 'fatal'>;
  readonly #times: ErasureTimes;
  /**
   * For each replica, the log indexes up to which erased and archived remittance information is
   * gone from the files.
   */
  readonly #done = new WeakMap<ErasingUnit, Indexes>();
  readonly #tasks = new WeakMap<ErasingUnit, Task>();
  #stepDueMs = 0;
  /**
   * Start time of the next round of removing erased data from the files, or null if nothing waits
   * for one.
   */
  #roundDueMs: number | null = null;
  #roundMs = Number.NEGATIVE_INFINITY;
  #purgeDueMs = 0;
  /**
   * The current round removes all log segments up to this number, because they may contain entries
   * of replicas that were deleted from this server.
   */
  #emptiedIn = 0;

  /**
   * `units` lists this server's replicas. Its owner updates it in place as replicas are opened and
   * deleted.
   */
  constructor(
    units: readonly ErasingUnit[],
    log: Log,
    env: Pick<Environment, 'log' | 'fatal'>,
    times: ErasureTimes = TIMES,
  ) {
    this.#times = times;
    this.#units = units;
    this.#log = log;
    this.#env = env;
  }

  /**
   * Number of units that may still have erased or archived remittance information in a file on this
   * server. All deleted replicas together count as 1.
   */
  get pending(): number {
    const units = this.#units.filter((unit) => unit.hasDirtyErasure || this.#isBehind(unit));
    return units.length + Number(!this.#log.isPurged(this.#log.emptiedIn));
  }

  /**
   * Starts a round of removing erased data from the databases and the log if one is due, and
   * advances it. Call it periodically.
   */
  step(nowMs: number): void {
    if (nowMs < this.#stepDueMs) return;
    this.#stepDueMs = nowMs + this.#times.stepMs;
    this.#beginRoundIfDue(nowMs);
    let segment = this.#emptiedIn;
    let areAllCompacted = true;
    for (const unit of this.#units) {
      const task = this.#tasks.get(unit);
      if (task === undefined) continue;
      const last = this.#log.unit(unit.unit).drops.lastSegmentWith(task.index);
      areAllCompacted &&= last !== null;
      segment = Math.max(segment, last ?? 0);
      if (task.books === 'waiting') this.#scrub(unit, task);
      else if (task.books === 'scrubbed' && last !== null && this.#log.isPurged(last)) {
        if (!unit.books.hasBuild) this.#finish(unit, task);
      }
    }
    // A unit whose compaction waits for a peer must not hold up the others for long.
    if (!areAllCompacted && nowMs < this.#purgeDueMs) return;
    this.#log.purge(segment);
  }

  #isBehind(unit: ErasingUnit): boolean {
    const { erasedIndex = 0, archivedIndex = 0 } = this.#done.get(unit) ?? {};
    return unit.books.erasedIndex > erasedIndex || unit.books.archivedIndex > archivedIndex;
  }

  #beginRoundIfDue(nowMs: number): void {
    const waiting = this.#units.filter((unit) => this.#isBehind(unit) && !this.#tasks.has(unit));
    const { emptiedIn } = this.#log;
    if (waiting.length === 0 && emptiedIn <= this.#emptiedIn) return;
    const { roundMs, waitMs } = this.#times;
    this.#roundDueMs ??= Math.max(nowMs + waitMs, this.#roundMs + roundMs);
    if (nowMs < this.#roundDueMs) return;
    this.#roundDueMs = null;
    this.#roundMs = nowMs;
    this.#purgeDueMs = nowMs + 2 * waitMs;
    this.#emptiedIn = emptiedIn;
    for (const unit of waiting) {
      const { erasedIndex, archivedIndex } = unit.books;
      const index = Math.max(erasedIndex, archivedIndex);
      this.#tasks.set(unit, { erasedIndex, archivedIndex, index, books: 'waiting' });
      unit.compactThrough(index);
    }
  }

  #scrub(unit: ErasingUnit, task: Task): void {
    task.books = 'scrubbing';
    unit.books.scrub((error, isDone) => {
      if (error !== null) this.#env.fatal(error);
      else task.books = isDone ? 'scrubbed' : 'waiting';
    });
  }

  #finish(unit: ErasingUnit, task: Task): void {
    this.#tasks.delete(unit);
    this.#done.set(unit, task);
    this.#env.log('info', `unit ${unit.unit}: no file of this server has an erased note`, {
      index: task.index,
    });
  }
}
