import type { Machine } from '../machine/machine.ts';
import { SECOND_NS } from '../model/fields.ts';
import { accountOf, type TransferFields, transferOf } from './records.ts';
import { accountIn } from './slots.ts';
import { Units } from './units.ts';

export const [PAYER, BANK] = [accountIn(1, 0), accountIn(1, 1)];
export const [PAYEE, SHOP] = [accountIn(2, 0), accountIn(2, 1)];

/**
 * Test units 1 and 2, with 2 accounts each. Instances that take the same steps have the same logs,
 * so one can represent a cluster, and another what a single server has of it.
 */
export class TwoUnits extends Units {
  readonly #start: bigint;

  constructor() {
    super();
    for (const [i, ids] of [
      [PAYER, BANK],
      [PAYEE, SHOP],
    ].entries()) {
      const events = ids.map((id) => accountOf({ id }));
      this.of(i + 1).apply({ kind: 'accounts', events, balances: false });
    }
    this.#start = this.of(1).now;
  }

  get machines(): Machine[] {
    return this.all.map(({ plain }) => plain);
  }

  /**
   * Returns the time at which a transfer is booked: second n for the id n, whatever came before.
   */
  timeOf(id: bigint): bigint {
    return this.#start + id * SECOND_NS;
  }

  /** Books a transfer, which by default opens a cross-unit transfer from unit 1 to unit 2. */
  book(id: bigint, fields: Partial<TransferFields> = {}, unit = 1): this {
    const events = [transferOf({ id, debit: PAYER, credit: PAYEE, amount: 5n, ...fields })];
    this.of(unit).advanceTo(this.timeOf(id));
    this.of(unit).apply({ kind: 'transfers', events, balances: false });
    return this;
  }

  /** Has the other unit decide the oldest open cross-unit transfer of `home`. */
  decide(home = 1): this {
    const { to, command } = this.asks(home)[0]!;
    this.of(to).apply(command);
    return this;
  }

  /** Decides and completes the oldest open cross-unit transfer of `home`. */
  complete(home = 1): this {
    this.ask(this.asks(home)[0]!);
    return this;
  }

  lastEntry(unit: number): Uint32Array {
    return this.of(unit).log.at(-1)!;
  }
}
