import assert from 'node:assert/strict';
import { max, min, sum } from '../basics/bigint.ts';
import { type Day, formatDay } from '../basics/dates.ts';

/** Keys keep the place in this list. A waiver or refund that names no fee meets them in this order. */
const KINDS = ['late', 'penalty', 'fee'] as const;

/** A fee that was ordered or imported, an instalment's late fee, or the penalty interest of one period. */
export interface Fee {
  /** `fee-1`, `late-2026-02-01` or `penalty-2026-02-01`, with the due day. No correction changes it. */
  readonly name: string;
  /** It was charged on this day, or began to run. */
  readonly day: Day;
  readonly amount: bigint;
  /** This includes what was refunded. */
  readonly paid: bigint;
  readonly waived: bigint;
  readonly refunded: bigint;
}

/** A waiver or refund gives up this much of the fee with this key. */
export interface Share {
  readonly key: number;
  readonly amount: bigint;
}

export type Relief = 'waived' | 'refunded';

type Item = { -readonly [Field in Exclude<keyof Fee, 'name'>]: Fee[Field] } & {
  readonly kind: (typeof KINDS)[number];
  readonly key: number;
  /** What is paid on it stays there, although an instalment lacks it. */
  isFinal: boolean;
};

/** Keeps each of a loan's fees apart, so that what happens to one never touches another. */
export class Fees {
  readonly #items = new Map<number, Item>();
  #ordered = 0;

  get all(): Fee[] {
    return this.#of(KINDS).map((item) => {
      const { day, amount, paid, waived, refunded } = item;
      return { name: nameOf(item), day, amount, paid, waived, refunded };
    });
  }

  /** This much of the late fees and penalty interest is owed. */
  get lateOwed(): bigint {
    return sum(this.#of(LATE).map(ROOM.waived));
  }

  /** `reclaim` would give up to this much. */
  get reclaimable(): bigint {
    return sum(this.#of(LATE).map(reclaimableOf));
  }

  /** A late charge belongs to a due day, and an ordinary fee has none. */
  charge(kind: Item['kind'], day: Day, amount: bigint, due?: Day): void {
    if (amount === 0n) return;
    const key = (due ?? ++this.#ordered) * KINDS.length + KINDS.indexOf(kind);
    const blank = { amount: 0n, paid: 0n, waived: 0n, refunded: 0n, isFinal: false };
    const item = this.#items.get(key) ?? { kind, key, day, ...blank };
    item.amount += amount;
    this.#items.set(key, item);
  }

  /** Pays the oldest first, and gives what it has paid. */
  pay(amount: bigint, withLate: boolean): bigint {
    let left = amount;
    for (const item of this.#of(withLate ? KINDS : ['fee'])) {
      const part = min(left, ROOM.waived(item));
      item.paid += part;
      left -= part;
    }
    return amount - left;
  }

  /** Makes up to this much of the late charges unpaid again, the newest first, and gives how much. */
  reclaim(amount: bigint): bigint {
    let left = amount;
    for (const item of this.#of(LATE).reverse()) {
      const part = min(left, reclaimableOf(item));
      item.paid -= part;
      left -= part;
    }
    return amount - left;
  }

  /** Nothing that is paid so far will be reclaimed. */
  finalise(): void {
    for (const item of this.#items.values()) item.isFinal = true;
  }

  /**
   * Shares out up to this amount, or all that can be waived or refunded, among the fees or that of this
   * name. A fee that has just the amount is taken to be meant.
   */
  sharesOf(relief: Relief, amount?: bigint, name?: string): Share[] {
    const room = ROOM[relief];
    const items = KINDS.flatMap((kind) => this.#of([kind])).filter(
      (item) => name === undefined || nameOf(item) === name,
    );
    const meant = items.find((item) => room(item) === amount);
    let left = amount ?? sum(items.map(room));
    return (meant ? [meant] : items).flatMap((item) => {
      const part = min(left, room(item));
      left -= part;
      return part === 0n ? [] : { key: item.key, amount: part };
    });
  }

  /**
   * Gives up a share as far as its fee is still there. A correction may have paid a fee before it was
   * waived, and that money is `freed`.
   */
  relieve(relief: Relief, { key, amount }: Share): { given: bigint; freed: bigint } {
    const item = this.#items.get(key);
    if (item === undefined) return { given: 0n, freed: 0n };
    const given = min(amount, item.amount - item.waived - item.refunded);
    item[relief] += given;
    const freed = max(0n, -ROOM.waived(item));
    item.paid -= freed;
    assert(given >= 0n && item.paid >= 0n, 'no more of a fee is given up than there is');
    return { given, freed };
  }

  #of(kinds: readonly Item['kind'][]): Item[] {
    return [...this.#items.values()].filter(({ kind }) => kinds.includes(kind));
  }
}

const LATE = ['late', 'penalty'] as const;

/** What is owed can be waived, and what is paid refunded. A refund stands although its payment bounces. */
const ROOM: Record<Relief, (item: Item) => bigint> = {
  waived: ({ amount, paid, waived }) => amount - paid - waived,
  refunded: ({ paid, refunded }) => max(0n, paid - refunded),
};

function reclaimableOf(item: Item): bigint {
  return item.isFinal ? 0n : ROOM.refunded(item);
}

function nameOf({ kind, key }: Item): string {
  const number = Math.floor(key / KINDS.length);
  return `${kind}-${kind === 'fee' ? number : formatDay(number)}`;
}
