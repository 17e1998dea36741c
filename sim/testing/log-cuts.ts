import { Log, type LogOptions } from '../../server/core/log/log.ts';
import type { RandomSource } from '../world/disk.ts';
import type { CrashChooser } from '../world/disk-file.ts';
import { dump, IDENTITY, type LogRun, modelOf, prefixOf, writeTo } from './log-run.ts';
import { oddSectorStates, powerCutStates } from './power-cut-states.ts';
import { SteppedDisk } from './stepped-disk.ts';

/** How thoroughly `PowerCutTester` explores the disk states that a power cut can leave. */
export interface CutOptions {
  readonly log: LogOptions;
  /** Maximum number of random disk states tried per power cut. */
  readonly outcomes: number;
  /** Of the disk states in which one sector differs from all others, every n-th is tried. */
  readonly oddEvery: number;
  /** Every n-th disk state also gets further power cuts during its recovery. */
  readonly againEvery: number;
  /** Maximum number of disk states tried per power cut during a recovery. */
  readonly outcomesAgain: number;
  /** Every n-th recovered log is also written to, and then recovered once more. */
  readonly rewriteEvery: number;
}

/**
 * The contents that a recovered log may have, as text, each with the number of written records that
 * it corresponds to.
 */
type Legal = ReadonlyMap<string, number>;

interface Opened {
  readonly log: Log;
  readonly found: string;
  /** Number of written records that the recovered log contains. */
  readonly count: number;
}

/**
 * Tests crash recovery of the log: simulates a power cut at the current point of a run, enumerates
 * the disk states that it could leave, and checks that each recovers to a legal state.
 */
export class PowerCutTester {
  readonly #run: LogRun;
  readonly #options: CutOptions;
  readonly #random: RandomSource;
  #odd = 0;
  cuts = 0;
  states = 0;
  /** Number of disk states that recovered everything that was written. */
  whole = 0;
  /** Number of disk states that recovered only a prefix of what was written. */
  shorter = 0;

  constructor(run: LogRun, options: CutOptions, random: RandomSource) {
    this.#run = run;
    this.#options = options;
    this.#random = random;
  }

  cut(): void {
    const { written, durable } = this.#run;
    const legal = legalStates(this.#run, durable, written.length);
    this.cuts += 1;
    for (const left of this.#cutDisks()) {
      const again = this.states % this.#options.againEvery === 0;
      const count = this.#recover(left, legal, again);
      if (count === written.length) this.whole += 1;
      else this.shorter += 1;
    }
    // Also kill only the process. The next one then reads data that is not durable until it has
    // synced it.
    for (const choose of [first, last, half]) {
      const left = new SteppedDisk(this.#run.disk);
      left.disk.killProcess(choose);
      this.#recover(left, legal, true);
    }
  }

  *#cutDisks(): Generator<SteppedDisk> {
    yield* powerCutStates(this.#run.disk, this.#options.outcomes, this.#random);
    for (const left of oddSectorStates(this.#run.disk)) {
      this.#odd += 1;
      if (this.#odd % this.#options.oddEvery === 0) yield left;
    }
  }

  /**
   * Recovers a disk state, checks it, and returns the number of records in the log. With `again`,
   * also cuts the power during the recovery.
   */
  #recover(left: SteppedDisk, legal: Legal, again: boolean): number {
    this.states += 1;
    const state = this.states;
    const { log, found, count } = this.#open(left, legal, `state ${state}`);
    let done = false;
    log.flush((error) => {
      if (error !== null) throw error;
      done = true;
    });
    if (again) {
      // Until the log has reported that all it read is durable, the next start may recover less,
      // but never more.
      const opening = new Map([...legal].filter(([, holds]) => holds <= count));
      const exactly = new Map([[found, count]]);
      do {
        for (const next of powerCutStates(left.disk, this.#options.outcomesAgain, this.#random)) {
          this.#recover(next, done ? exactly : opening, false);
        }
      } while (left.complete());
    }
    if (state % this.#options.rewriteEvery === 0) this.#rewriteLost(left, log, count, state);
    return count;
  }

  /**
   * Writes the first lost record again, byte for byte, and checks that no other lost record
   * reappears with it.
   */
  #rewriteLost(left: SteppedDisk, log: Log, count: number, state: number): void {
    left.drain();
    const lost = this.#run.written[count];
    // Don't rewrite a hard state, because a term that the votes file has kept must not decrease.
    const next = lost !== undefined && 'hard' in lost ? undefined : lost;
    if (next !== undefined) {
      writeTo(log, next);
      log.flush(() => {});
      left.drain();
    }
    const held = next === undefined ? count : count + 1;
    const where = `state ${state}, written on`;
    const now = this.#check(log, legalStates(this.#run, held, held), where);
    left.disk.cutPower(() => 0);
    left.forget();
    this.#open(left, new Map([[now.found, held]]), where);
  }

  #open(left: SteppedDisk, legal: Legal, where: string): Opened {
    const log = Log.open(left.disk, IDENTITY, this.#options.log);
    if (log.corruption === null) return this.#check(log, legal, where);
    throw new Error(`cut ${this.cuts}, ${where}: ${log.corruption.message}`, {
      cause: log.corruption,
    });
  }

  #check(log: Log, legal: Legal, where: string): Opened {
    const found = dump(log);
    const count = legal.get(found);
    if (count !== undefined) return { log, found, count };
    const allowed = [...legal].map(([text, holds]) => `${holds} records:\n${text}`);
    throw new Error(`cut ${this.cuts}, ${where}: ${found}\nis none of\n${allowed.join('\n')}`);
  }
}

const first: CrashChooser = () => 0;
const last: CrashChooser = (options) => options - 1;
const half: CrashChooser = (options, what) =>
  what === 'begun' ? 1 : what === 'done' ? 0 : options >> 1;

/**
 * Returns every legal content of a log that has recovered between `least` and `most` of the run's
 * records. Terms and votes are also stored in the votes file, which may be ahead of the log.
 */
export function legalStates(run: LogRun, least: number, most: number): Legal {
  const legal = new Map<string, number>();
  for (let count = least; count <= most; count++) {
    for (const votes of [...run.flushed, count]) {
      legal.set(modelOf(prefixOf(run.written, count, votes)).dump(), count);
    }
  }
  return legal;
}
