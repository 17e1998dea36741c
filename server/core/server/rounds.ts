import type { RegistryUnit } from '../registry/unit.ts';
import type { Group } from '../replication/group.ts';
import type { LedgerUnit } from '../unit/unit.ts';
import type { Flushes } from './flushes.ts';
import type { Replicas } from './replicas.ts';
import { WorkList } from './work-list.ts';

export interface RoundsOptions {
  readonly registry: RegistryUnit;
  readonly replicas: Replicas;
  readonly flushes: Flushes;
  /** Sends what the rounds have said, and begins their flush. */
  readonly release: () => void;
  readonly gateway: { runDue(): void };
  readonly router: { sendWaiting(): void; readonly hasNew: boolean };
}

/** A turn ends after this many rounds in any case, because other inputs wait too. */
const ROUNDS_MAX = 8;

/**
 * Does the work of a turn in rounds: what is applied in one round lets more be proposed, and its
 * results lead to requests to other units, which belong to the next round. Only units that were
 * marked are visited, which happens when they get something to do, or in a tick.
 */
export class Rounds {
  readonly #work: WorkList;
  readonly #touched: WorkList;

  /** The units are numbered from 0 to `units`. */
  constructor(units: number) {
    this.#work = new WorkList(units);
    this.#touched = new WorkList(units);
  }

  /** The unit must take part in the next round. */
  mark(unit: number): void {
    this.#work.mark(unit);
  }

  /** True if units are marked, because the last turn has ended before their work did. */
  get hasWork(): boolean {
    return !this.#work.isEmpty;
  }

  /** Gives the units that have taken part. */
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
      replicas.unit(unit)?.endTurn();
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
      flushes.request(group.collect((promised) => flushes.runAfter(promised)));
      if (hasMore(group, replicas.unit(unit))) this.#work.mark(unit);
      this.#touched.mark(unit);
    }
  }
}

function hasMore(group: Group, unit: LedgerUnit | undefined): boolean {
  return group.hasOutput || unit?.hasWork === true;
}
