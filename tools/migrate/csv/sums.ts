/** The sum and the number of the rows between two lines of totals. */
export interface RowSection {
  sum: bigint;
  rows: number;
}

/**
 * Adds up a file's rows section by section, to distinguish an unlabelled total from a row whose key
 * is missing.
 */
export class TotalsCheck<Total> {
  /**
   * The open section. A caller may keep it and add rows after it is closed, once their amounts are
   * unambiguous.
   */
  current: RowSection = { sum: 0n, rows: 0 };
  readonly #closed: (readonly [RowSection, Total | null])[] = [];

  /** Closes the current section at a line of totals. Pass null for a total that needs no check. */
  close(total: Total | null): void {
    this.#closed.push([this.current, total]);
    this.current = { sum: 0n, rows: 0 };
  }

  /**
   * Returns the first total that is not the sum of the rows since the start or since an earlier
   * total, or null. `claimOf` returns a total's amount and the minimum number of rows that it must
   * cover, or null if it can't be a total.
   */
  firstWrong(claimOf: (total: Total) => RowSection | null): Total | null {
    /** For each running sum seen at a total, the smallest row count at which it occurred. */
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
