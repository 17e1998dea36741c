import type { CpuCores } from './cores.ts';
import type { SimCosts } from './costs.ts';
import { EventLoop } from './event-loop.ts';
import { RoundWork } from './work.ts';

export interface ThreadsOptions {
  readonly costs: SimCosts;
  readonly cores: CpuCores;
  /** Labels of the two threads' events in the run hash, which fingerprints a simulation. */
  readonly labels: { readonly turn: number; readonly books: number };
  /**
   * Slowdown factors for CPU work and SQLite commits. Faults change them while the process runs.
   */
  readonly slowness: { readonly cpuSlowness: number; readonly booksSlowness: number };
  /** Runs one round of the main thread on all queued inputs, and counts the work done in `work`. */
  round(inputs: readonly (() => void)[], work: RoundWork): void;
  roundEnded(): void;
  /**
   * Called when the storage thread has finished a commit. Calling `done` reports it to the server.
   */
  committed(done: () => void): void;
}

interface Commit {
  readonly bytes: number;
  readonly done: () => void;
}

/**
 * The CPU model of one simulated server process. Its main (logic) thread works in rounds, each of
 * which lasts as long as its work costs. Its storage thread commits to SQLite.
 */
export class SimThreads {
  /** The work counted so far in the main thread's current round. */
  work = new RoundWork();
  readonly #options: ThreadsOptions;
  readonly #logic: EventLoop<() => void>;
  readonly #storage: EventLoop<Commit>;
  #committing: Commit | null = null;
  #inRound = false;
  /** Outputs of the current round, which are released when its CPU time has elapsed. */
  #outputs: (() => void)[] = [];
  #hasTick = false;

  constructor(options: ThreadsOptions) {
    const { cores, labels } = options;
    this.#options = options;
    this.#logic = new EventLoop({
      cores,
      label: labels.turn,
      batchMax: Number.POSITIVE_INFINITY,
      round: (inputs) => this.#round(inputs),
      roundEnded: () => this.#roundEnded(),
    });
    this.#storage = new EventLoop({
      cores,
      label: labels.books,
      batchMax: 1,
      round: ([commit]) => this.#beginCommit(commit!),
      roundEnded: () => this.#endCommit(),
    });
  }

  get isLogicIdle(): boolean {
    return this.#logic.isIdle;
  }

  /** Queues an input for the main thread's next round. */
  push(input: () => void): void {
    this.#logic.push(input);
  }

  /** Schedules a round of the main thread, unless it is called from within one. */
  wake(): void {
    if (!this.#inRound) this.push(() => {});
  }

  /** Queues a timer tick. Ticks that fall due before it runs are coalesced with it. */
  tick(run: () => void): void {
    if (this.#hasTick) return;
    this.#hasTick = true;
    this.push(() => {
      this.#hasTick = false;
      run();
    });
  }

  commit(bytes: number, done: () => void): void {
    this.atRoundEnd(() => this.#storage.push({ bytes, done }));
  }

  /**
   * Defers an output until the current round's CPU time has elapsed. Outside a round it runs at
   * once.
   */
  atRoundEnd(output: () => void): void {
    if (this.#inRound) this.#outputs.push(output);
    else output();
  }

  /** Pauses both threads until `release`. */
  hold(): void {
    this.#logic.hold();
    this.#storage.hold();
  }

  release(): void {
    this.#logic.release();
    this.#storage.release();
  }

  stop(): void {
    this.#logic.stop();
    this.#storage.stop();
  }

  #round(inputs: readonly (() => void)[]): number {
    const { costs, slowness } = this.#options;
    this.#inRound = true;
    this.#options.round(inputs, this.work);
    this.#inRound = false;
    const us = this.work.us(costs);
    this.work = new RoundWork();
    return us * slowness.cpuSlowness;
  }

  #roundEnded(): void {
    const outputs = this.#outputs;
    this.#outputs = [];
    for (const output of outputs) output();
    this.#options.roundEnded();
  }

  #beginCommit(commit: Commit): number {
    const { costs, slowness } = this.#options;
    const us = costs.storage.commitUs + (commit.bytes / 1_024) * costs.storage.rowKibUs;
    this.#committing = commit;
    return us * slowness.booksSlowness * slowness.cpuSlowness;
  }

  #endCommit(): void {
    const commit = this.#committing;
    this.#committing = null;
    if (commit !== null) this.#options.committed(commit.done);
  }
}
