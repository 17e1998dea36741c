import { describe, expect, it } from 'vitest';
import { AccountFlag, TransferFlag } from './layout.ts';
import { spreadId } from './model/fields.ts';
import { isSpreadId } from './spread.ts';
import { AccountStatus, InternalStatus, TransferStatus } from './status.ts';
import { accountOf, idWords, type TransferFields, transferOf } from './testing/records.ts';
import { accountIn, UNITS, unitOfAccount } from './testing/slots.ts';
import { Units } from './testing/units.ts';

const [fees, cash] = [spreadId(1), spreadId(2)];
const HOME = unitOfAccount(fees);
const ELSEWHERE = UNITS.filter((unit) => unit !== HOME);
const SPREAD = [fees, cash].map((id) => accountOf({ id, flags: AccountFlag.spread }));
const linked = { flags: TransferFlag.linked };
const { created } = TransferStatus;
const { crossing_opened, wrong_unit } = InternalStatus;

/** Two accounts in each unit, and the spread ones. */
function world(): Units {
  const units = new Units();
  for (const unit of units.all) {
    const events = [0, 1].map((n) => accountOf({ id: accountIn(unit.unit, n) }));
    unit.apply({ kind: 'accounts', events, balances: false });
    const parts = unit.unit !== HOME;
    unit.apply({ kind: 'accounts', events: SPREAD, balances: false, parts });
  }
  return units;
}

function ask(units: Units, unit: number, ...events: Partial<TransferFields>[]) {
  const all = events.map((event, i) => transferOf({ id: BigInt(i + 1), ...event }));
  return units.of(unit).apply({ kind: 'transfers', events: all, balances: true });
}

const statuses = (results: readonly { status: number }[]) => results.map(({ status }) => status);

it('ids of spread accounts are those with 2^64-2 in their high half', () => {
  const ids = [2n, 1n, 3n].map((less) => ((2n ** 64n - less) << 64n) | 5n);
  expect(ids.map((id) => isSpreadId(idWords(id), 0))).toEqual([true, false, false]);
  expect(isSpreadId(idWords(2n ** 64n - 2n), 0)).toBe(false);
});

describe('a spread account', () => {
  it('is created by the unit of its id, and other units accept parts only of spread accounts', () => {
    const units = new Units();
    const create = (unit: number, events: typeof SPREAD, parts: boolean) =>
      statuses(units.of(unit).apply({ kind: 'accounts', events, balances: false, parts }));
    const [far] = ELSEWHERE as [number];
    expect(create(far, SPREAD, false)).toEqual([wrong_unit, wrong_unit]);
    expect(create(HOME, SPREAD, false)).toEqual([AccountStatus.created, AccountStatus.created]);
    expect(create(far, SPREAD, true)).toEqual([AccountStatus.created, AccountStatus.created]);
    expect(create(far, SPREAD, true)).toEqual([AccountStatus.exists, AccountStatus.exists]);
    expect(create(far, [accountOf({ id: accountIn(far, 0) })], true)).toEqual([wrong_unit]);
  });

  it("uses its part in the other account's unit, so nothing crosses, and a part's balance is never returned", () => {
    const units = world();
    for (const unit of UNITS) {
      const customer = accountIn(unit, 0);
      const results = ask(
        units,
        unit,
        { debit: cash, credit: customer, amount: 10n },
        { debit: customer, credit: fees, amount: 3n },
      );
      expect(statuses(results)).toEqual([created, created]);
      expect(results.map(({ debit, credit }) => [debit, credit])).toEqual([
        [null, [0n, 0n, 0n, 10n]],
        [[0n, 3n, 0n, 10n], null],
      ]);
      expect(units.of(unit).account(fees)!.creditsPosted).toBe(3n);
      expect(units.of(unit).openCrossings()).toEqual([]);
    }
  });

  it("takes a transfer from another spread account only in that account's unit, and others only in their home unit", () => {
    const units = world();
    const [far, third] = ELSEWHERE as [number, number];
    const both = { debit: fees, credit: cash };
    expect(statuses(ask(units, far, both))).toEqual([wrong_unit]);
    expect(statuses(ask(units, HOME, both))).toEqual([created]);
    const toThird = { id: 2n, debit: fees, credit: accountIn(third, 0) };
    expect(statuses(ask(units, HOME, toThird))).toEqual([wrong_unit]);
    expect(statuses(ask(units, third, toThird))).toEqual([created]);
  });

  it("has pending transfers in the other account's unit, and a post that names only it is handled where it arrives", () => {
    const units = world();
    const [far] = ELSEWHERE as [number];
    const sides = { debit: fees, credit: accountIn(far, 0) };
    ask(units, far, { ...sides, amount: 9n, flags: TransferFlag.pending });
    const none = { pendingId: 1n, ledger: 0, code: 0 };
    const post = { ...none, amount: 4n, flags: TransferFlag.postPendingTransfer };
    expect(statuses(ask(units, HOME, { ...post, ...sides, id: 2n }))).toEqual([wrong_unit]);
    const byDebit = ask(units, far, { ...post, id: 3n, debit: fees, credit: 0n });
    expect(statuses(byDebit)).toEqual([created]);
    expect(units.of(far).account(fees)).toMatchObject({ debitsPending: 0n, debitsPosted: 4n });
  });

  it("adds no unit to a chain's route", () => {
    const units = world();
    const a = accountIn(ELSEWHERE[0]!, 0);
    const here = [
      { debit: cash, credit: a, ...linked },
      { debit: a, credit: fees },
    ];
    expect(statuses(ask(units, ELSEWHERE[0]!, ...here))).toEqual([created, created]);
  });

  it('has a part in each unit of a multi-unit chain', () => {
    const units = world();
    const [a, b] = ELSEWHERE.map((unit) => accountIn(unit, 0)) as [bigint, bigint];
    const over = [
      { id: 5n, debit: cash, credit: a, amount: 7n, ...linked },
      { id: 6n, debit: a, credit: b, amount: 5n, ...linked },
      { id: 7n, debit: b, credit: fees, amount: 2n, ...linked },
      { id: 8n, debit: fees, credit: cash, amount: 1n },
    ];
    const opened = units.begin(ELSEWHERE[0]!, over.map(transferOf));
    expect(statuses(opened)).toEqual(Array(4).fill(crossing_opened));
    units.settle();
    const parts = (id: bigint) =>
      units.all.map((unit) => {
        const { debitsPosted, creditsPosted } = unit.account(id)!;
        return [unit.unit, debitsPosted, creditsPosted];
      });
    expect(parts(cash)).toEqual(
      UNITS.map((unit) => [unit, unit === ELSEWHERE[0] ? 7n : 0n, unit === HOME ? 1n : 0n]),
    );
    expect(parts(fees)).toEqual(
      UNITS.map((unit) => [unit, unit === HOME ? 1n : 0n, unit === ELSEWHERE[1] ? 2n : 0n]),
    );
  });
});
