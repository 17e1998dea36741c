import type { Machine } from '../machine/machine.ts';
import { SECOND_NS } from '../model/fields.ts';
import { accountOf, type TransferFields, transferOf } from './records.ts';
import { accountIn } from './slots.ts';
import { Units } from './units.ts';

export const [PAYER, BANK] = [accountIn(1, 0), accountIn(1, 1)];
export const [PAYEE, SHOP] = [accountIn(2, 0), accountIn(2, 1)];

/**
 * Units 1 and 2 with two accounts each. Two of these that take the same steps have the same logs, so
 * one can stand for a cluster, and the other for what a single server has of it.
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

  /** A transfer with the id n is booked in second n, whatever came before. */
  timeOf(id: bigint): bigint {
    return this.#start + id * SECOND_NS;
  }

  /** Without other fields the transfer opens a crossing from unit 1 to unit 2. */
  book(id: bigint, fields: Partial<TransferFields> = {}, unit = 1): this {
    const events = [transferOf({ id, debit: PAYER, credit: PAYEE, amount: 5n, ...fields })];
    this.of(unit).advanceTo(this.timeOf(id));
    this.of(unit).apply({ kind: 'transfers', events, balances: false });
    return this;
  }

  /** The other unit decides the oldest open crossing of `home`. */
  decide(home = 1): this {
    const { to, command } = this.asks(home)[0]!;
    this.of(to).apply(command);
    return this;
  }

  /** The oldest open crossing of `home` is decided and completed. */
  complete(home = 1): this {
    this.ask(this.asks(home)[0]!);
    return this;
  }

  lastEntry(unit: number): Uint32Array {
    return this.of(unit).log.at(-1)!;
  }
}
