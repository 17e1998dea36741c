import { describe, expect, it } from 'vitest';
import { provisionalStatus } from '../provisional-refusal.ts';
import { AccountStatus, InternalStatus, TransferStatus } from '../status.ts';
import { accountOf, transferOf } from '../testing/records.ts';
import { accountIn, UNITS } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';

const MAX = 2n ** 128n - 1n;
const CLEARING = 2n ** 128n - 2n ** 64n + ((1n << 32n) | (2n << 16n) | 1n);

function units(): UnitUnderTest[] {
  return UNITS.map((number) => {
    const unit = new UnitUnderTest(number, 100);
    unit.initialise();
    return unit;
  });
}

describe('an event', () => {
  it('with a debit id that no account can have is refused by the unit of its slot alone', () => {
    const wrong: [bigint, number][] = [
      [0n, TransferStatus.debit_account_id_must_not_be_zero],
      [MAX, TransferStatus.debit_account_id_must_not_be_int_max],
      [CLEARING, TransferStatus.debit_account_id_must_not_be_int_max],
    ];
    for (const [debit, wanted] of wrong) {
      const events = [transferOf({ debit, credit: 0n })];
      const statuses = units().map(
        (unit) => unit.apply({ kind: 'transfers', events, balances: false })[0]!.status,
      );
      expect(statuses.filter((status) => status === wanted)).toHaveLength(1);
      expect(statuses.filter((status) => status === InternalStatus.wrong_unit)).toHaveLength(2);
    }
  });

  it('with an account id that no account can have is refused by the unit of its slot alone', () => {
    const statuses = [0n, MAX, CLEARING].flatMap((id) =>
      units().map(
        (unit) =>
          unit.apply({ kind: 'accounts', events: [accountOf({ id })], balances: false })[0]!.status,
      ),
    );
    const { id_must_not_be_zero, id_must_not_be_int_max } = AccountStatus;
    const refusals = statuses.filter((status) => status !== InternalStatus.wrong_unit);
    expect(refusals).toEqual([id_must_not_be_zero, id_must_not_be_int_max, id_must_not_be_int_max]);
  });

  it('is not accepted by a unit that is not initialised', () => {
    const unit = new UnitUnderTest(1, 100);
    expect(unit.plain.initialised).toBe(false);
    const events = [accountOf({ id: accountIn(1, 0) })];
    const statuses = unit.statuses({ kind: 'accounts', events, balances: false });
    expect(statuses).toEqual([InternalStatus.wrong_unit]);
  });

  it('that is part of a chain does not cross by itself, and records no failed id', () => {
    const [home] = units() as [UnitUnderTest];
    const debit = accountIn(1, 0);
    const credit = accountIn(2, 0);
    home.apply({ kind: 'accounts', events: [accountOf({ id: debit })], balances: false });
    const chain = [
      transferOf({ id: 10n, debit, credit, flags: 1 }),
      transferOf({ id: 11n, debit, credit: accountIn(1, 1) }),
    ];
    const statuses = home
      .apply({ kind: 'transfers', events: chain, balances: false })
      .map(({ status }) => status);
    const { not_across_units, crossing_opened } = InternalStatus;
    expect(statuses).toEqual([not_across_units, TransferStatus.linked_event_failed]);
    const events = chain.map((event) => ({ ...event, credit, flags: 0 }));
    const again = home.apply({ kind: 'transfers', events, balances: false });
    expect(new Set(again.map(({ status }) => status))).toEqual(new Set([crossing_opened]));
  });
});

describe('a post or void', () => {
  it('belongs to the unit of the debit account that it names, or else to the unit with its pending transfer', () => {
    const [home, other] = [accountIn(1, 0), accountIn(2, 0)];
    const flags = 1 << 2;
    const asked = [
      { debit: home, credit: 0n },
      { debit: 0n, credit: home },
      { debit: 0n, credit: 0n },
      { debit: other, credit: 0n },
      { debit: 0n, credit: other },
      { debit: other, credit: home },
    ];
    const events = asked.map((accounts, i) =>
      transferOf({ ...accounts, id: BigInt(i + 1), pendingId: 99n, flags }),
    );
    const [unit] = units() as [UnitUnderTest];
    const results = events.flatMap((event) =>
      unit.apply({ kind: 'transfers', events: [event], balances: false }),
    );
    const missing = TransferStatus.pending_transfer_not_found;
    const elsewhere = provisionalStatus(1, missing);
    const { wrong_unit } = InternalStatus;
    expect(results.map(({ status }) => status)).toEqual([
      missing,
      elsewhere,
      elsewhere,
      wrong_unit,
      elsewhere,
      wrong_unit,
    ]);
  });
});
