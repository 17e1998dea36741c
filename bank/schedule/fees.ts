import assert from 'node:assert/strict';
import { max, min, sum } from '../basics/bigint.ts';
import { type Day, formatDay } from '../basics/dates.ts';

/**
 * The kinds of fees: late fee, penalty interest and ordinary fee. A waiver or refund that names no
 * fee takes them in this order. Stored ids of fees depend on the index and the length, so never
 * reorder or extend the list.
 */
const KINDS = ['late', 'penalty', 'fee'] as const;

/**
 * One fee of an instalment loan: an ordinary fee, an instalment's late fee, or one period's penalty
 * interest.
 */
export interface Fee {
  /**
   * A stable name: `fee-1`, or with the instalment's due day `late-2026-02-01` or
   * `penalty-2026-02-01`.
   */
  readonly name: string;
  /** The day on which the fee was charged, or on which penalty interest began to accrue. */
  readonly day: Day;
  readonly amount: bigint;
  /** Amount paid of the fee, in minor units, including what was later refunded. */
  readonly paid: bigint;
  readonly waived: bigint;
  readonly refunded: bigint;
}

/**
 * The part of a waiver or refund that applies to one fee, whose numeric id is `key`. Repayments
 * reuse the type for money that had arrived by an earlier due day, and so counts as paid on time:
 * `key` is then that day.
 */
export interface FeeShare {
  readonly key: number;
  readonly amount: bigint;
}

export type FeeRelief = 'waived' | 'refunded';

type FeeItem = { -readonly [Field in Exclude<keyof Fee, 'name'>]: Fee[Field] } & {
  readonly kind: (typeof KINDS)[number];
  readonly key: number;
  /** True if money paid on this late charge can't be reallocated to an overdue instalment. */
  isFinal: boolean;
};

/**
 * Tracks each fee of an instalment loan separately, so that paying, waiving or refunding one
 * affects no other.
 */
export class Fees {
  readonly #items = new Map<number, FeeItem>();
  #ordered = 0;

  get all(): Fee[] {
    return this.#of(KINDS).map((item) => {
      const { day, amount, paid, waived, refunded } = item;
      return { name: nameOf(item), day, amount, paid, waived, refunded };
    });
  }

  /** Unpaid late fees and penalty interest, in minor units. */
  get lateOwed(): bigint {
    return sum(this.#of(LATE).map(RELIEF_MAX.waived));
  }

  /**
   * Amount paid on late fees and penalty interest that can still be taken back to pay overdue
   * instalments.
   */
  get reclaimable(): bigint {
    return sum(this.#of(LATE).map(reclaimableOf));
  }

  /**
   * Charges a fee of `amount` on `day`. Late fees, or penalty interest, for the instalment with the
   * due day `due` add up to one item. Without `due` it is a new ordinary fee.
   */
  charge(kind: FeeItem['kind'], day: Day, amount: bigint, due?: Day): void {
    if (amount === 0n) return;
    const key = (due ?? ++this.#ordered) * KINDS.length + KINDS.indexOf(kind);
    const blank = { amount: 0n, paid: 0n, waived: 0n, refunded: 0n, isFinal: false };
    const item = this.#items.get(key) ?? { kind, key, day, ...blank };
    item.amount += amount;
    this.#items.set(key, item);
  }

  /**
   * Pays ordinary fees, and late charges too if `withLate`, oldest first. Returns the amount used.
   */
  pay(amount: bigint, withLate: boolean): bigint {
    let left = amount;
    for (const item of this.#of(withLate ? KINDS : ['fee'])) {
      const part = min(left, RELIEF_MAX.waived(item));
      item.paid += part;
      left -= part;
    }
    return amount - left;
  }

  /**
   * Makes up to `amount` of the paid late charges unpaid again, newest first. Returns the amount
   * freed.
   */
  reclaim(amount: bigint): bigint {
    let left = amount;
    for (const item of this.#of(LATE).reverse()) {
      const part = min(left, reclaimableOf(item));
      item.paid -= part;
      left -= part;
    }
    return amount - left;
  }

  /**
   * Marks all fees charged so far as final: money paid on them is never reallocated to overdue
   * instalments.
   */
  finalise(): void {
    for (const item of this.#items.values()) item.isFinal = true;
  }

  /**
   * Allocates a waiver or refund of up to `amount` (default: all that is possible) to the fees, or
   * to the fee called `name`. If exactly that amount can be waived or refunded of one fee, it all
   * goes to that fee.
   */
  sharesOf(relief: FeeRelief, amount?: bigint, name?: string): FeeShare[] {
    const open = RELIEF_MAX[relief];
    const items = KINDS.flatMap((kind) => this.#of([kind])).filter(
      (item) => name === undefined || nameOf(item) === name,
    );
    const meant = items.find((item) => open(item) === amount);
    let left = amount ?? sum(items.map(open));
    return (meant ? [meant] : items).flatMap((item) => {
      const part = min(left, open(item));
      left -= part;
      return part === 0n ? [] : { key: item.key, amount: part };
    });
  }

  /**
   * Waives or refunds up to `amount` of the fee with the id `key`, and returns the amount applied
   * as `given`. If a backdated repayment has meanwhile paid what is waived, the overpayment is
   * returned as `freed`.
   */
  waiveOrRefund(relief: FeeRelief, { key, amount }: FeeShare): { given: bigint; freed: bigint } {
    const item = this.#items.get(key);
    if (item === undefined) return { given: 0n, freed: 0n };
    const given = min(amount, item.amount - item.waived - item.refunded);
    item[relief] += given;
    const freed = max(0n, -RELIEF_MAX.waived(item));
    item.paid -= freed;
    assert(given >= 0n && item.paid >= 0n, 'a fee waiver or refund is out of range');
    return { given, freed };
  }

  #of(kinds: readonly FeeItem['kind'][]): FeeItem[] {
    return [...this.#items.values()].filter(({ kind }) => kinds.includes(kind));
  }
}

const LATE = ['late', 'penalty'] as const;

/**
 * For a waiver and for a refund, a function that returns the most that it can take of a fee: what
 * is owed, or what is paid and not refunded. The latter is clamped at 0, because a refund stays
 * even if its payment is reversed.
 */
const RELIEF_MAX: Record<FeeRelief, (item: FeeItem) => bigint> = {
  waived: ({ amount, paid, waived }) => amount - paid - waived,
  refunded: ({ paid, refunded }) => max(0n, paid - refunded),
};

function reclaimableOf(item: FeeItem): bigint {
  return item.isFinal ? 0n : RELIEF_MAX.refunded(item);
}

function nameOf({ kind, key }: FeeItem): string {
  const number = Math.floor(key / KINDS.length);
  return `${kind}-${kind === 'fee' ? number : formatDay(number)}`;
}
