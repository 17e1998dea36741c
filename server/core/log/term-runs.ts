import type { TermRun } from './unit-state.ts';

/** The term of each log index, run-length encoded because a unit has few terms and many entries. */
export class TermRuns {
  /** The runs, sorted by their first index. */
  #runs: TermRun[] = [];

  get all(): readonly TermRun[] {
    return this.#runs;
  }

  set(runs: readonly TermRun[]): void {
    this.#runs = [...runs];
  }

  /** Records the term of a new last entry. */
  push(index: number, term: number): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ first: index, term });
  }

  /** Forgets the terms of `index` and all after it. */
  truncate(index: number): void {
    while ((this.#runs.at(-1)?.first ?? 0) >= index) this.#runs.pop();
  }

  /** Forgets the terms of all indexes before `first`. */
  startAt(first: number): void {
    let gone = 0;
    while (gone + 1 < this.#runs.length && this.#runs[gone + 1]!.first <= first) gone += 1;
    this.#runs.splice(0, gone);
  }

  /** Returns the term at `index`, or 0 if that is before the first run. */
  at(index: number): number {
    const newest = this.#runs.at(-1);
    if (newest !== undefined && newest.first <= index) return newest.term;
    let low = 0;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#runs[middle]!.first <= index) low = middle + 1;
      else high = middle;
    }
    return this.#runs[low - 1]?.term ?? 0;
  }
}
