import { READ_BUDGET_MS } from '../limits.ts';

/**
 * Queues reads that are ready to be answered, and time-slices them, so that many large reads can't
 * block the thread and make a leader miss its heartbeats. A read that waits sees a later state,
 * which is still linearizable.
 */
export class ReadQueue<Read> {
  readonly #nowMs: () => number;
  readonly #answer: (read: Read) => void;
  /** Schedules another event-loop iteration. */
  readonly #wake: () => void;
  #waiting: Read[] = [];

  constructor(nowMs: () => number, answer: (read: Read) => void, wake: () => void) {
    this.#nowMs = nowMs;
    this.#answer = answer;
    this.#wake = wake;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  add(reads: readonly Read[]): void {
    this.#waiting.push(...reads);
    this.run();
  }

  /**
   * Answers at least one waiting read, and more until READ_BUDGET_MS are used up. Call it once per
   * event-loop iteration.
   */
  run(): void {
    if (this.#waiting.length === 0) return;
    const untilMs = this.#nowMs() + READ_BUDGET_MS;
    let answered = 0;
    do {
      this.#answer(this.#waiting[answered]!);
      answered += 1;
    } while (answered < this.#waiting.length && this.#nowMs() < untilMs);
    this.#waiting = this.#waiting.slice(answered);
    if (this.#waiting.length > 0) this.#wake();
  }
}
