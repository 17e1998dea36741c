const NOTHING: readonly number[] = [];

/**
 * The set of units that have work, so that an event-loop iteration's rounds skip idle units,
 * however many there are.
 */
export class WorkList {
  readonly #isMarked: Uint8Array;
  #marked: number[] = [];

  /** `units` is the highest unit number. Unit 0 is the cluster's metadata group. */
  constructor(units: number) {
    this.#isMarked = new Uint8Array(units + 1);
  }

  get isEmpty(): boolean {
    return this.#marked.length === 0;
  }

  mark(unit: number): void {
    if (this.#isMarked[unit] === 1) return;
    this.#isMarked[unit] = 1;
    this.#marked.push(unit);
  }

  /**
   * Removes and returns the marked units, sorted so that the order of marking has no effect. Units
   * marked from now on belong to the next call.
   */
  take(): readonly number[] {
    if (this.#marked.length === 0) return NOTHING;
    const taken = this.#marked;
    this.#marked = [];
    let isAscending = true;
    for (let i = 0; i < taken.length; i += 1) {
      this.#isMarked[taken[i]!] = 0;
      if (i > 0 && taken[i - 1]! > taken[i]!) isAscending = false;
    }
    // The units are usually in order already. Sorting several times per iteration would cost more
    // than the work itself.
    return isAscending ? taken : taken.sort((a, b) => a - b);
  }
}
