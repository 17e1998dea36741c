import type { Books } from '../books/books.ts';
import { ERASURE_ROUND_MS, ERASURE_STEP_MS, ERASURE_WAIT_MS } from '../limits.ts';
import type { Log } from '../log/log.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import type { Environment } from './environment.ts';

export type ErasingUnit = Pick<LedgerUnit, 'unit' | 'books' | 'hasDirtyErasure' | 'compactThrough'>;

/** See ERASURE_ROUND_MS. */
export interface ErasureTimes {
  readonly roundMs: number;
  readonly waitMs: number;
  readonly stepMs: number;
}

const TIMES = { roundMs: ERASURE_ROUND_MS, waitMs: ERASURE_WAIT_MS, stepMs: ERASURE_STEP_MS };

type Indexes = Pick<Books, 'erasedIndex' | 'archivedIndex'>;

/** The texts that were erased or archived up to these indexes of a unit's log are being removed. */
interface Task extends Indexes {
  /** The greater of the two. */
  readonly index: number;
  books: 'waiting' | 'scrubbing' | 'scrubbed';
}

/**
 * Removes erased notes from this server's files. A fold has overwritten them in the books by then.
 * They remain in what the books keep of former states, in new books that are being copied, and in
 * the log entries that brought them. So the books are scrubbed, the unit's log is compacted past the
 * erasure, and the segments with those entries are purged. Archived notes go the same way, once the
 * books have deleted them.
 *
 * A replica that was deleted here learns of no later erasure, so its entries are purged at once.
 *
 * A purge rewrites entries of all units, so erasures are gathered into rounds. Nothing of this is
 * stored: after a start, the books and the log tell what is left to do.
 */
export class Erasures {
  readonly #units: readonly ErasingUnit[];
  readonly #log: Log;
  readonly #env: Pick<Environment, 'log' | 'fatal'>;
  readonly #times: ErasureTimes;
  /** Each replica's erasures are done up to these indexes. */
  readonly #done = new WeakMap<ErasingUnit, Indexes>();
  readonly #tasks = new WeakMap<ErasingUnit, Task>();
  #stepDueMs = 0;
  /** This is null while nothing waits for a round. */
  #roundDueMs: number | null = null;
  #roundMs = Number.NEGATIVE_INFINITY;
  #purgeDueMs = 0;
  /** The current round purges the entries of deleted replicas up to this segment. */
  #emptiedIn = 0;

  /** The list of units changes in place. */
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

  /** Counts the units of which a file here may still have an erased or deleted note, deleted replicas as one. */
  get pending(): number {
    const units = this.#units.filter((unit) => unit.hasDirtyErasure || this.#isBehind(unit));
    return units.length + Number(!this.#log.isPurged(this.#log.emptiedIn));
  }

  /** Call this every step. */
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
    // A unit that waits for a peer must not hold up the others.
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
