import { id } from '../../client/index.ts';
import { TREASURY_ID } from '../accounts.ts';

export const WORKLOADS = {
  batches: 'full batches between random accounts',
  callers: 'many callers with one transfer each',
  hot: 'many callers who all pay into one account',
} as const;

export type Workload = keyof typeof WORKLOADS;

/** This is the largest request that all systems take. */
export const BATCH = 8_189;
export const DEPOSIT = 1_000_000_000_000n;
const AMOUNTS = Array.from({ length: 10_000 }, (_, i) => BigInt(i + 1));

/** Gives a transfer the shape that one system's client takes, so that none pays for a copy. */
export type Shape<T> = (id: bigint, debitId: bigint, creditId: bigint, amount: bigint) => T;
export type Draw = <T>(shape: Shape<T>) => T;

export interface Sums {
  readonly id: bigint;
  readonly debits: bigint;
  readonly credits: bigint;
}

/** Draws the transfers of one system, and keeps the books that the system must then have. */
export class Payments {
  /** The customers stand unit by unit. The first one is the hot account. */
  readonly customerIds: readonly bigint[];
  readonly #perUnit: number;
  readonly #crossings: number;
  readonly #debits: Float64Array;
  readonly #credits: Float64Array;
  readonly #counts: Float64Array;
  #deposits = 0;
  /** Every system starts from this seed. */
  #random = 0x2545f491;

  /** All units must have the same number of accounts, at least two. */
  constructor(idsByUnit: readonly (readonly bigint[])[], crossings: number) {
    this.customerIds = idsByUnit.flat();
    this.#perUnit = idsByUnit[0]!.length;
    this.#crossings = idsByUnit.length === 1 ? 0 : crossings;
    this.#debits = new Float64Array(this.customerIds.length);
    this.#credits = new Float64Array(this.customerIds.length);
    this.#counts = new Float64Array(this.customerIds.length);
  }

  /** Draws the deposit of the next customer who has none. */
  readonly deposit: Draw = (shape) => {
    const customer = this.#deposits++;
    this.#credits[customer]! += Number(DEPOSIT);
    this.#counts[customer]! += 1;
    return shape(id(), TREASURY_ID, this.customerIds[customer]!, DEPOSIT);
  };

  /** Draws a transfer that the limit must refuse. */
  readonly overdraft: Draw = (shape) =>
    shape(id(), this.customerIds[1]!, this.customerIds[0]!, 2n * DEPOSIT);

  readonly between: Draw = (shape) => {
    const all = this.customerIds.length;
    const perUnit = this.#perUnit;
    const debit = this.#below(all);
    const first = debit - (debit % perUnit);
    const credit =
      this.#share() < this.#crossings
        ? (first + perUnit + this.#below(all - perUnit)) % all
        : first + ((debit + 1 + this.#below(perUnit - 1)) % perUnit);
    return this.#pay(shape, debit, credit);
  };

  readonly toHot: Draw = (shape) => this.#pay(shape, this.#coldCustomer(), 0);

  /** Counts the transfers drawn between customers. */
  get count(): number {
    return (this.#counts.reduce((sum, count) => sum + count) - this.#deposits) / 2;
  }

  get sums(): Sums[] {
    const customers = this.customerIds.map((customerId, i) => ({
      id: customerId,
      debits: BigInt(this.#debits[i]!),
      credits: BigInt(this.#credits[i]!),
    }));
    const debits = BigInt(this.#deposits) * DEPOSIT;
    return [{ id: TREASURY_ID, debits, credits: 0n }, ...customers];
  }

  /** Draws a customer, and tells how many transfers that one's statement must have. */
  sample(): { readonly id: bigint; readonly transfers: number } {
    const customer = this.#coldCustomer();
    return { id: this.customerIds[customer]!, transfers: this.#counts[customer]! };
  }

  #pay<T>(shape: Shape<T>, debit: number, credit: number): T {
    const amount = 1 + this.#below(AMOUNTS.length);
    this.#debits[debit]! += amount;
    this.#credits[credit]! += amount;
    this.#counts[debit]! += 1;
    this.#counts[credit]! += 1;
    return shape(id(), this.customerIds[debit]!, this.customerIds[credit]!, AMOUNTS[amount - 1]!);
  }

  #coldCustomer(): number {
    return 1 + this.#below(this.customerIds.length - 1);
  }

  #below(bound: number): number {
    return Math.floor(this.#share() * bound);
  }

  /** Draws a number from 0 to below 1 by xorshift. */
  #share(): number {
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    return (this.#random >>> 0) / 2 ** 32;
  }
}

export function drawMany<T>(draw: Draw, shape: Shape<T>, count: number): T[] {
  const transfers = new Array<T>(count);
  for (let i = 0; i < count; i += 1) transfers[i] = draw(shape);
  return transfers;
}

export function* batchesOf<T>(all: readonly T[]): Generator<T[]> {
  for (let at = 0; at < all.length; at += BATCH) yield all.slice(at, at + BATCH);
}
