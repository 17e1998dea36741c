import type { Cores } from './cores.ts';
import type { Costs } from './costs.ts';
import { EventLoop } from './event-loop.ts';
import { Work } from './work.ts';

export interface ThreadsOptions {
  readonly costs: Costs;
  readonly cores: Cores;
  /** The run's hash takes these numbers for the events of the two threads. */
  readonly whats: { readonly turn: number; readonly books: number };
  /** Faults change these factors while the process runs. */
  readonly slowness: { readonly cpuSlowness: number; readonly booksSlowness: number };
  /** The logic thread takes all inputs that have come. What they cost is added to `work`. */
  round(inputs: readonly (() => void)[], work: Work): void;
  roundEnded(): void;
  /** The storage thread has finished a commit, of which `done` tells the server. */
  committed(done: () => void): void;
}

interface Commit {
  readonly bytes: number;
  readonly done: () => void;
}

/**
 * The CPU model of one server process. Its logic thread works in rounds, each as long as its work
 * costs, and its storage thread writes the books.
 */
export class Threads {
  /** The round under way has done so much. */
  work = new Work();
  readonly #options: ThreadsOptions;
  readonly #logic: EventLoop<() => void>;
  readonly #storage: EventLoop<Commit>;
  #committing: Commit | null = null;
  #inRound = false;
  /** Messages leave when the round ends. */
  #leaving: (() => void)[] = [];
  #hasTick = false;

  constructor(options: ThreadsOptions) {
    const { cores, whats } = options;
    this.#options = options;
    this.#logic = new EventLoop({
      cores,
      what: whats.turn,
      atOnceMax: Number.POSITIVE_INFINITY,
      round: (inputs) => this.#round(inputs),
      roundEnded: () => this.#roundEnded(),
    });
    this.#storage = new EventLoop({
      cores,
      what: whats.books,
      atOnceMax: 1,
      round: ([commit]) => this.#beginCommit(commit!),
      roundEnded: () => this.#endCommit(),
    });
  }

  get isLogicIdle(): boolean {
    return this.#logic.isIdle;
  }

  /** The logic thread takes the input in its next round. */
  push(input: () => void): void {
    this.#logic.push(input);
  }

  /** Asks for a round, unless one is under way. */
  wake(): void {
    if (!this.#inRound) this.push(() => {});
  }

  /** Ticks that come due while the thread is busy reach `run` as one input. */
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

  /** What is said or begun now leaves when the thread has come to the end of its round. */
  atRoundEnd(leave: () => void): void {
    if (this.#inRound) this.#leaving.push(leave);
    else leave();
  }

  /** The process stands still until `release`. */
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
    this.work = new Work();
    return us * slowness.cpuSlowness;
  }

  #roundEnded(): void {
    const leaving = this.#leaving;
    this.#leaving = [];
    for (const leave of leaving) leave();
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
