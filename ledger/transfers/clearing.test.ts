import { describe, expect, it } from 'vitest';
import { RuleVersion, TransferFlag } from '../layout.ts';
import { provisionalStatus } from '../provisional-refusal.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { accountOf, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn, clearingId, UNITS, unitOfAccount } from '../testing/slots.ts';
import { Units } from '../testing/units.ts';

const F = TransferFlag;
const S = TransferStatus;
const MAX = 2n ** 128n - 1n;

/**
 * Every transfer that is asked for has two accounts of its own, so that only what the units share
 * can be full.
 */
class Payments {
  readonly units = new Units(5);
  #lastId = 0n;

  constructor() {
    for (const { unit } of this.units.all) this.#open(accountIn(unit, 0));
  }

  #open(id: bigint): void {
    const events = [accountOf({ id })];
    this.units.of(unitOfAccount(id)).apply({ kind: 'accounts', events, balances: false });
  }

  /** Makes a transfer between two customers whom nobody else pays. */
  make(from: number, to: number, fields: Partial<TransferFields>): TransferFields {
    this.#lastId += 1n;
    const number = Number(this.#lastId);
    const [debit, credit] = [accountIn(from, 2 * number), accountIn(to, 2 * number + 1)];
    this.#open(debit);
    this.#open(credit);
    return transferOf({ id: this.#lastId, debit, credit, ...fields });
  }

  /** Returns the transfer's status once both units have decided. */
  pay(from: number, to: number, fields: Partial<TransferFields>): number {
    const transfer = this.make(from, to, fields);
    this.ask(transfer);
    this.units.settle();
    this.units.checkCut();
    return this.ask(transfer);
  }

  ask(event: TransferFields): number {
    const unit = this.units.of(unitOfAccount(event.debit));
    return unit.apply({ kind: 'transfers', events: [event], balances: true })[0]!.status;
  }

  /** Between any two units all customers must be able to pay. */
  expectOpen(): void {
    for (const from of UNITS) {
      for (const to of UNITS) {
        if (from !== to)
          expect(this.pay(from, to, { amount: 7n }), `${from} to ${to}`).toBe(S.exists);
      }
    }
  }
}

describe('clearing accounts', () => {
  it('never fill up for other customers, whatever amount has moved between the two units', () => {
    const payments = new Payments();
    expect(payments.pay(1, 2, { amount: MAX - 155n })).toBe(S.exists);
    payments.expectOpen();
    expect(payments.pay(2, 1, { amount: MAX })).toBe(S.exists);
    expect(payments.pay(1, 2, { amount: MAX, flags: F.pending })).toBe(S.exists);
    payments.expectOpen();
    const moved = [1, 2].map((n) => payments.units.of(1).account(clearingId(1, 2, n))!);
    expect(moved.map(({ creditsPosted }) => creditsPosted)).toEqual([MAX - 148n, 0n]);
  });

  it('can’t be used up: only amounts as large as those that filled them are refused in the end', () => {
    const payments = new Payments();
    for (let i = 0; i < 64; i += 1) expect(payments.pay(1, 2, { amount: MAX })).toBe(S.exists);
    // The unit says so once the other one has confirmed that it has no earlier reason.
    const full = provisionalStatus(1, S.overflows_credits_posted);
    const transfer = payments.make(1, 2, { amount: MAX });
    expect(payments.ask(transfer)).toBe(full);
    // The second amount is half as large, and leaves half of the rest.
    for (const amount of [2n ** 127n - 1n, 2n ** 126n - 1n]) {
      const size = MAX / amount;
      for (let i = 0n; i < size; i += 1n) expect(payments.pay(1, 2, { amount })).toBe(S.exists);
      expect(payments.ask(payments.make(1, 2, { amount }))).toBe(full);
    }
    payments.expectOpen();
  });

  it('that filled up under older rule versions do not hold up new transfers', () => {
    const unit = new Units(5, RuleVersion.common).of(1);
    const [payer, customer, payee] = [accountIn(1, 0), accountIn(1, 1), accountIn(2, 0)];
    const events = [payer, customer].map((id) => accountOf({ id }));
    const { common, moreClearing } = RuleVersion;
    unit.apply({ kind: 'accounts', events, balances: false });
    const ask = (rules: number, event: Partial<TransferFields>) => {
      unit.ruleVersion = rules;
      const asked = [transferOf({ credit: payee, ...event })];
      return unit.statuses({ kind: 'transfers', events: asked, balances: false });
    };
    const { crossing_opened } = InternalStatus;
    expect(ask(common, { id: 1n, debit: payer, amount: MAX })).toEqual([crossing_opened]);
    expect(ask(common, { id: 2n, debit: customer })).toEqual([S.overflows_credits]);
    expect(ask(moreClearing, { id: 2n, debit: customer })).toEqual([crossing_opened]);
    // What had begun must end where it began.
    const items = [1n, 2n].map((sequence) => ({ sequence, status: S.created }));
    const answers = { kind: 'complete', farUnit: 2, items, balances: false } as const;
    expect(unit.statuses(answers)).toEqual([S.created, S.created]);
    expect(ask(moreClearing, { id: 3n, debit: customer })).toEqual([crossing_opened]);
  });
});
