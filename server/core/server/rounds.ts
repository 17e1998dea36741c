import type { RegistryUnit } from '../registry/unit.ts';
import type { RaftGroup } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import type { LogFlusher } from './log-flusher.ts';
import type { Replicas } from './replicas.ts';
import { WorkList } from './work-list.ts';

export interface RoundsOptions {
  readonly registry: RegistryUnit;
  readonly replicas: Replicas;
  readonly flushes: LogFlusher;
  /** Sends the messages that this event-loop iteration has produced, and starts the log flush. */
  readonly release: () => void;
  readonly gateway: { runDue(): void };
  readonly router: { sendWaiting(): void; readonly hasNew: boolean };
}

/**
 * Maximum number of passes (rounds) over the units with work in one event-loop iteration, so that
 * other inputs are not starved.
 */
const ROUNDS_MAX = 8;

/**
 * Does the work of one event-loop iteration in repeated passes (rounds) over the server's replicas.
 * One pass is not enough, because applied entries allow more proposals, and their results cause
 * requests to other shards. Only replicas that were marked as having work are visited.
 */
export class WorkRounds {
  readonly #work: WorkList;
  readonly #touched: WorkList;

  /** `units` is the highest unit number. Unit 0 is the cluster's metadata group. */
  constructor(units: number) {
    this.#work = new WorkList(units);
    this.#touched = new WorkList(units);
  }

  /** Marks a replica as having work, so that the next pass over the replicas visits it. */
  mark(unit: number): void {
    this.#work.mark(unit);
  }

  /**
   * Whether any unit is scheduled, for example because the last iteration ended before its work
   * did.
   */
  get hasWork(): boolean {
    return !this.#work.isEmpty;
  }

  /**
   * Runs rounds until no work is left or ROUNDS_MAX is reached. Returns the units that took part.
   */
  run(options: RoundsOptions): readonly number[] {
    const { replicas, router } = options;
    let rounds = 0;
    do {
      this.#round(options);
      rounds += 1;
    } while (rounds < ROUNDS_MAX && (router.hasNew || !this.#work.isEmpty));
    const touched = this.#touched.take();
    options.release();
    for (const unit of touched) {
      const group = replicas.group(unit);
      group?.advance();
      replicas.unit(unit)?.endIteration();
      if (group?.hasOutput === true) this.#work.mark(unit);
    }
    return touched;
  }

  #round({ registry, replicas, flushes, gateway, router }: RoundsOptions): void {
    gateway.runDue();
    for (const unit of this.#work.take()) {
      replicas.unit(unit)?.driveCrossings();
      this.#work.mark(unit);
    }
    router.sendWaiting();
    const marked = this.#work.take();
    registry.prepare();
    for (const unit of marked) replicas.unit(unit)?.prepare();
    for (const unit of marked) {
      const group = replicas.group(unit);
      if (group === undefined) continue;
      flushes.request(group.collect((deferred) => flushes.runAfter(deferred)));
      if (hasMore(group, replicas.unit(unit))) this.#work.mark(unit);
      this.#touched.mark(unit);
    }
  }
}

function hasMore(group: RaftGroup, unit: LedgerUnit | undefined): boolean {
  return group.hasOutput || unit?.hasWork === true;
}
