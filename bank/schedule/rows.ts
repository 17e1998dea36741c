import { max, min } from '../basics/bigint.ts';
import type { Day } from '../basics/dates.ts';

export interface Instalment {
  readonly due: Day;
  readonly principal: bigint;
  readonly interest: bigint;
  /** This much of the two together is paid. */
  readonly paid: bigint;
}

/** The day, principal and interest are known once the instalment has fallen due. */
export interface Row {
  due: Day;
  hasLateFee: boolean;
  principal: bigint;
  interest: bigint;
  readonly paid: { principal: bigint; interest: bigint };
}

export function totalOf({ principal, interest }: Readonly<Row['paid']>): bigint {
  return principal + interest;
}

export function isUnpaid(row: Row): boolean {
  return totalOf(row) > totalOf(row.paid);
}

/** Keeps what is paid on each of a loan's instalments. A row is made when it falls due or is paid ahead. */
export class Rows {
  readonly #rows: (Row | undefined)[] = [];

  get length(): number {
    return this.#rows.length;
  }

  at(index: number): Row {
    const amounts = () => ({ principal: 0n, interest: 0n });
    this.#rows[index] ??= { due: 0, hasLateFee: false, ...amounts(), paid: amounts() };
    return this.#rows[index];
  }

  /** Makes no row. */
  paidOn(index: number): Readonly<Row['paid']> {
    return this.#rows[index]?.paid ?? { principal: 0n, interest: 0n };
  }

  /** All of these must have fallen due. */
  slice(from: number, to: number): Row[] {
    return this.#rows.slice(from, to) as Row[];
  }

  push(row: Row): void {
    this.#rows.push(row);
  }

  truncate(length: number): void {
    this.#rows.length = length;
  }

  /** This instalment becomes the last one, and takes what was paid on later ones. */
  endWith(last: number): void {
    const { paid } = this.at(last);
    for (const row of this.#rows.splice(last + 1)) {
      paid.principal += row?.paid.principal ?? 0n;
      paid.interest += row?.paid.interest ?? 0n;
    }
  }

  /**
   * Early payments went to instalments whose final sizes were not known. One that falls due passes its
   * surplus to the next, or takes what it lacks from later ones, the farthest first.
   */
  fill(index: number, size: bigint): void {
    const { paid } = this.at(index);
    const lack = () => size - paid.principal - paid.interest;
    for (const debt of ['principal', 'interest'] as const) {
      const take = (from: number, amount: bigint) => {
        paid[debt] += amount;
        this.at(from).paid[debt] -= amount;
      };
      if (lack() < 0n) take(index + 1, max(lack(), -paid[debt]));
      for (let i = this.#rows.length - 1; i > index && lack() > 0n; i -= 1)
        take(i, min(lack(), this.at(i).paid[debt]));
    }
  }
}
