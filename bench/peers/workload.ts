import { id, type Topology } from '../../client/index.ts';
import { slotOwners, type UnitCounts } from '../../server/core/topology.ts';
import { accountsByUnit, FIRST_ID } from '../accounts.ts';

export const WORKLOADS = {
  batches: 'full batches between random accounts',
  callers: 'many callers with one transfer each',
  hot: 'many callers who all pay into one account',
  one: 'one caller who waits for each answer',
} as const;

export type Workload = keyof typeof WORKLOADS;

/** The largest batch that all compared systems accept. */
export const BATCH = 8_189;
export const DEPOSIT = 1_000_000_000_000n;
const AMOUNTS = Array.from({ length: 10_000 }, (_, i) => BigInt(i + 1));

/**
 * Offsets in a customer's record. The fields are adjacent, so that generating a transfer costs one
 * cache miss per account.
 */
const Field = { id: 0, debits: 1, credits: 2, transfers: 3 } as const;
const FIELDS = 4;

/**
 * Builds a transfer in the form that one system's client takes, so that no system pays for a
 * conversion.
 */
export type TransferShape<T> = (
  id: bigint,
  debitId: bigint,
  creditId: bigint,
  amount: bigint,
  reference: bigint,
) => T;
/** Generates the next transfer, in the form that `shape` builds. */
export type Draw = <T>(shape: TransferShape<T>) => T;

export interface AccountSums {
  readonly id: bigint;
  readonly debits: bigint;
  readonly credits: bigint;
}

/** The number of units of an Evenkeel cluster, and the parameters of the load that depend on it. */
export interface Layout extends UnitCounts {
  /** Number of customer accounts, a multiple of `units`. */
  readonly accounts: number;
  /** Fraction of transfers that cross units. */
  readonly crossings: number;
}

/**
 * Returns a layout with `accounts` rounded up to an equal number per unit, at least 2. If
 * `crossings` is null, it uses the fraction that random pairs of accounts give.
 */
export function layoutOf(units: number, accounts: number, crossings: number | null): Layout {
  return {
    units,
    accounts: Math.max(2, Math.ceil(accounts / units)) * units,
    crossings: units === 1 ? 0 : (crossings ?? 1 - 1 / units),
  };
}

/**
 * Returns the layout of a cluster with spare (nearly empty) units. Customers are in whichever unit
 * their ids hash to, and pay each other at random.
 */
export function spareLayoutOf(counts: UnitCounts, accounts: number): Layout {
  const owners = slotOwners(counts.units, counts.spareUnits);
  let within = 0;
  for (const slots of Map.groupBy(owners, (unit) => unit).values())
    within += (slots.length / owners.length) ** 2;
  return { ...layoutOf(counts.units, accounts, 1 - within), ...counts };
}

/** Returns the transfer generator for `layout`, with account ids that match the cluster's units. */
export function paymentsOn(
  topology: Topology,
  { units, spareUnits = 0, accounts, crossings }: Layout,
): Payments {
  if (spareUnits === 0)
    return new Payments(accountsByUnit(topology, 1 + accounts / units), crossings);
  return new Payments([Array.from({ length: 1 + accounts }, (_, i) => FIRST_ID + BigInt(i))], 0);
}

/**
 * Generates the random transfers for one system, and tracks the sums that its accounts must then
 * have.
 */
export class Payments {
  /**
   * One funding account per unit. Each pays the opening deposits of its own unit's customers,
   * because cross-unit transfers would slow the setup.
   */
  readonly treasuryIds: readonly bigint[];
  /** Number of customers. They are indexed unit by unit, and index 0 is the hot account. */
  readonly customers: number;
  readonly #perUnit: number;
  readonly #crossings: number;
  /**
   * Each customer's expected sums and transfer count, at the offsets of `Field`. Shares its memory
   * with `#ids`.
   */
  readonly #numbers: Float64Array;
  readonly #ids: BigUint64Array;
  readonly #reference = new BigUint64Array(1);
  readonly #referenceWords = new Uint32Array(this.#reference.buffer);
  #count = 0;
  /** Xorshift state. Every system starts from the same seed. */
  #random = 0x2545f491;

  /**
   * `idsByUnit` lists, for each unit, its funding account and then its customers. All units need
   * the same number of customers, at least 2.
   */
  constructor(idsByUnit: readonly (readonly bigint[])[], crossings: number) {
    this.treasuryIds = idsByUnit.map((ids) => ids[0]!);
    this.#perUnit = idsByUnit[0]!.length - 1;
    this.customers = idsByUnit.length * this.#perUnit;
    this.#crossings = idsByUnit.length === 1 ? 0 : crossings;
    this.#numbers = new Float64Array(this.customers * FIELDS);
    this.#ids = new BigUint64Array(this.#numbers.buffer);
    for (let customer = 0; customer < this.customers; customer += 1) {
      const ids = idsByUnit[Math.floor(customer / this.#perUnit)]!;
      this.#ids[customer * FIELDS + Field.id] = ids[1 + (customer % this.#perUnit)]!;
    }
  }

  /** Number of transfers between customers generated so far. */
  get count(): number {
    return this.#count;
  }

  idOf(customer: number): bigint {
    return this.#ids[customer * FIELDS + Field.id]!;
  }

  /**
   * Returns a generator of opening deposits for consecutive customers, from index `first` on. Each
   * customer must get exactly one.
   */
  depositsFrom(first: number): Draw {
    let customer = first;
    return (shape) => {
      const treasuryId = this.treasuryIds[Math.floor(customer / this.#perUnit)]!;
      return shape(id(), treasuryId, this.idOf(customer++), DEPOSIT, 0n);
    };
  }

  /** Generates a transfer that would overdraw its account, which the system must refuse. */
  readonly overdraft: Draw = (shape) => shape(id(), this.idOf(1), this.idOf(0), 2n * DEPOSIT, 0n);

  readonly between: Draw = (shape) => {
    const all = this.customers;
    const perUnit = this.#perUnit;
    const debit = this.#below(all);
    const first = debit - (debit % perUnit);
    const credit =
      this.#word() < this.#crossings * 2 ** 32
        ? (first + perUnit + this.#below(all - perUnit)) % all
        : first + ((debit + 1 + this.#below(perUnit - 1)) % perUnit);
    return this.#pay(shape, debit, credit);
  };

  readonly toHot: Draw = (shape) => this.#pay(shape, this.coldCustomer(), 0);

  get treasurySums(): AccountSums[] {
    const debits = BigInt(this.#perUnit) * DEPOSIT;
    return this.treasuryIds.map((treasuryId) => ({ id: treasuryId, debits, credits: 0n }));
  }

  sumsOf(customer: number): AccountSums {
    const at = customer * FIELDS;
    return {
      id: this.idOf(customer),
      debits: BigInt(this.#numbers[at + Field.debits]!),
      credits: BigInt(this.#numbers[at + Field.credits]!) + DEPOSIT,
    };
  }

  /**
   * Returns the number of transfers that a customer's statement must have, including the opening
   * deposit.
   */
  transfersOf(customer: number): number {
    return this.#numbers[customer * FIELDS + Field.transfers]! + 1;
  }

  /** Returns the index of a random customer other than the hot account. */
  coldCustomer(): number {
    return 1 + this.#below(this.customers - 1);
  }

  #pay<T>(shape: TransferShape<T>, debit: number, credit: number): T {
    const amount = 1 + this.#below(AMOUNTS.length);
    this.#numbers[debit * FIELDS + Field.debits]! += amount;
    this.#numbers[debit * FIELDS + Field.transfers]! += 1;
    this.#numbers[credit * FIELDS + Field.credits]! += amount;
    this.#numbers[credit * FIELDS + Field.transfers]! += 1;
    this.#count += 1;
    // A reference has 63 bits, because SQL integers are signed.
    this.#referenceWords[0] = this.#word();
    this.#referenceWords[1] = this.#word() >>> 1;
    const reference = this.#reference[0]!;
    return shape(id(), this.idOf(debit), this.idOf(credit), AMOUNTS[amount - 1]!, reference);
  }

  #below(bound: number): number {
    return Math.floor((this.#word() / 2 ** 32) * bound);
  }

  /** Returns 32 random bits (xorshift). */
  #word(): number {
    this.#random ^= this.#random << 13;
    this.#random ^= this.#random >>> 17;
    this.#random ^= this.#random << 5;
    return this.#random >>> 0;
  }
}

export function drawMany<T>(draw: Draw, shape: TransferShape<T>, count: number): T[] {
  const transfers = new Array<T>(count);
  for (let i = 0; i < count; i += 1) transfers[i] = draw(shape);
  return transfers;
}
