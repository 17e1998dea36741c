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
   * The sum and count of the rows since the last line of totals, which the caller updates. For a
   * row whose amount is still ambiguous, the caller may keep this object and add the row later,
   * even after `close`.
   */
  current: RowSection = { sum: 0n, rows: 0 };
  readonly #closed: (readonly [RowSection, Total | null])[] = [];

  /** Closes the current section at a line of totals. Pass null for a total that needs no check. */
  close(total: Total | null): void {
    this.#closed.push([this.current, total]);
    this.current = { sum: 0n, rows: 0 };
  }

  /**
   * Checks that each line of totals equals the sum of the rows since the file's start or since an
   * earlier total. Returns the first that doesn't, or null. `claimOf` returns a line's amount and
   * the minimum number of rows that must add up to it, or null if the line can't be a total.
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
