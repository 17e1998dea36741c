import { type EvenkeelClient, id, type NewTransfer } from '../../client/index.ts';
import { accountsByUnit, assertOk, LEDGER } from '../accounts.ts';
import type { SeededRng } from '../failover/seeded-rng.ts';

const CODE = 1;
const ACCOUNTS_PER_UNIT = 8;
const AMOUNT_MAX = 1_000;
const CROSSING_SHARE = 0.1;

/** A transfer to send, with the units of its accounts. */
export interface NextTransfer {
  readonly transfer: NewTransfer;
  readonly units: readonly number[];
}

/** The accounts of `bench rooms`: 8 in each unit, without limits. */
export class RoomsAccounts {
  readonly #byUnit: readonly (readonly bigint[])[];

  private constructor(byUnit: readonly (readonly bigint[])[]) {
    this.#byUnit = byUnit;
  }

  static async create(client: EvenkeelClient): Promise<RoomsAccounts> {
    const byUnit = accountsByUnit(await client.topology(), ACCOUNTS_PER_UNIT);
    const accounts = byUnit.flat().map((one) => ({ id: one, ledger: LEDGER, code: CODE }));
    assertOk(await client.createAccounts(accounts));
    return new RoomsAccounts(byUnit);
  }

  get ids(): bigint[] {
    return this.#byUnit.flat();
  }

  /**
   * Generates a random transfer that debits an account in `unit`. One in 10 credits another unit.
   */
  next(unit: number, draw: SeededRng): NextTransfer {
    const { length: units } = this.#byUnit;
    const crosses = units > 1 && draw.chance(CROSSING_SHARE);
    const far = crosses ? 1 + ((unit + draw.integer(0, units - 2)) % units) : unit;
    const debit = draw.pick(this.#byUnit[unit - 1]!);
    const credit = draw.pick(this.#byUnit[far - 1]!.filter((accountId) => accountId !== debit));
    const transfer = {
      id: id(),
      debitAccountId: debit,
      creditAccountId: credit,
      amount: BigInt(draw.integer(1, AMOUNT_MAX)),
      ledger: LEDGER,
      code: CODE,
    };
    return { transfer, units: far === unit ? [unit] : [unit, far] };
  }
}
