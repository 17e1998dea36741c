import { max, min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';

export interface Instalment {
  readonly due: Day;
  readonly principal: bigint;
  readonly interest: bigint;
  /** Amount paid of the instalment, principal and interest together. */
  readonly paid: bigint;
}

/**
 * An instalment's amounts and what is paid on it. `due`, `principal` and `interest` are set when it
 * falls due.
 */
export interface InstalmentRow {
  due: Day;
  hasLateFee: boolean;
  principal: bigint;
  interest: bigint;
  readonly paid: { principal: bigint; interest: bigint };
}

export function totalOf({ principal, interest }: Readonly<InstalmentRow['paid']>): bigint {
  return principal + interest;
}

export function isUnpaid(row: InstalmentRow): boolean {
  return totalOf(row) > totalOf(row.paid);
}

/**
 * Sparse list of a loan's instalments by index. A row is created when its instalment falls due or
 * is prepaid.
 */
export class InstalmentRows {
  readonly #rows: (InstalmentRow | undefined)[] = [];

  get length(): number {
    return this.#rows.length;
  }

  at(index: number): InstalmentRow {
    const amounts = () => ({ principal: 0n, interest: 0n });
    this.#rows[index] ??= { due: 0, hasLateFee: false, ...amounts(), paid: amounts() };
    return this.#rows[index];
  }

  /** Returns what is paid on an instalment, without creating its row. */
  paidOn(index: number): Readonly<InstalmentRow['paid']> {
    return this.#rows[index]?.paid ?? { principal: 0n, interest: 0n };
  }

  /** Returns the rows with the indexes [from, to). All of them must have fallen due. */
  slice(from: number, to: number): InstalmentRow[] {
    return this.#rows.slice(from, to) as InstalmentRow[];
  }

  push(row: InstalmentRow): void {
    this.#rows.push(row);
  }

  truncate(length: number): void {
    this.#rows.length = length;
  }

  /**
   * Makes the instalment with index `last` the last one, and moves to it what was prepaid on later
   * ones.
   */
  endWith(last: number): void {
    const { paid } = this.at(last);
    for (const row of this.#rows.splice(last + 1)) {
      paid.principal += row?.paid.principal ?? 0n;
      paid.interest += row?.paid.interest ?? 0n;
    }
  }

  /**
   * Rebalances prepayments when the instalment at `index` falls due with the amount `size`, because
   * they were allocated before that amount was known. It passes any surplus to the next instalment,
   * or takes its shortfall from later ones, last first.
   */
  fill(index: number, size: bigint): void {
    const { paid } = this.at(index);
    const missing = () => size - paid.principal - paid.interest;
    for (const debt of ['principal', 'interest'] as const) {
      const take = (from: number, amount: bigint) => {
        paid[debt] += amount;
        this.at(from).paid[debt] -= amount;
      };
      if (missing() < 0n) take(index + 1, max(missing(), -paid[debt]));
      for (let i = this.#rows.length - 1; i > index && missing() > 0n; i -= 1)
        take(i, min(missing(), this.at(i).paid[debt]));
    }
  }
}
