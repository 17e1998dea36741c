/** The rows between two totals. */
export interface Section {
  sum: bigint;
  rows: number;
}

/** Adds up the rows of a file, to tell a total without a label from a row without a key. */
export class Sums<Total> {
  /** Rows may be added to a section after it is closed, once their amounts are understood. */
  current: Section = { sum: 0n, rows: 0 };
  readonly #closed: (readonly [Section, Total | null])[] = [];

  /** Ends a section at a total. Null stands for one that needs no check. */
  close(total: Total | null): void {
    this.#closed.push([this.current, total]);
    this.current = { sum: 0n, rows: 0 };
  }

  /**
   * Gives the first total that is not the sum of the rows since the start or since an earlier total.
   * `claimOf` gives its amount, and how many rows it must cover at least.
   */
  firstWrong(claimOf: (total: Total) => Section | null): Total | null {
    /** Maps each running sum to the fewest rows after which it stood at a total. */
    const earlier = new Map([[0n, 0]]);
    let [sum, rows] = [0n, 0];
    for (const [section, total] of this.#closed) {
      sum += section.sum;
      rows += section.rows;
      if (total !== null) {
        const claim = claimOf(total);
        if (claim === null || rows - (earlier.get(sum - claim.sum) ?? rows) < claim.rows)
          return total;
      }
      if (!earlier.has(sum)) earlier.set(sum, rows);
    }
    return null;
  }
}

export const NO_TOTAL = 'it is not a total either, because the rows above it have a different sum';
