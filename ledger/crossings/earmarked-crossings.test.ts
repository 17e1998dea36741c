import { describe, expect, it } from 'vitest';
import { RuleVersion, TransferFlag } from '../layout.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import type { Result } from '../testing/commands.ts';
import { accountOf, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { Units } from '../testing/units.ts';

const F = TransferFlag;
const S = TransferStatus;
const MAX = 2n ** 128n - 1n;
const BOTH = F.balancingDebit | F.balancingCredit;
const { crossing_opened, not_across_units } = InternalStatus;
const [payer, bank] = [accountIn(1, 0), accountIn(1, 1)];
const [payee, shop] = [accountIn(2, 0), accountIn(2, 1)];

/** Makes units with two accounts each, opened at that time. */
function unitsWithAccounts(): Units {
  const units = new Units(0);
  for (const [unit, ids] of [
    [1, [payer, bank]],
    [2, [payee, shop]],
  ] as const) {
    const events = ids.map((id) => accountOf({ id }));
    units.of(unit).apply({ kind: 'accounts', events, balances: false });
  }
  return units;
}

function book(units: Units, unit: number, ...events: TransferFields[]): Result[] {
  return units.of(unit).apply({ kind: 'transfers', events, balances: true });
}

function restart(units: Units): void {
  for (const unit of units.all) {
    unit.batch('once');
    unit.restart();
  }
}

/** Returns what is pending and posted: debits of the payer, credits of the payee. */
function balancesOf(units: Units): bigint[] {
  const from = units.of(1).account(payer)!;
  const to = units.of(2).account(payee)!;
  return [from.debitsPending, from.debitsPosted, to.creditsPending, to.creditsPosted];
}

describe('a transfer between units that balances both sides', () => {
  const event = transferOf({ id: 9n, debit: payer, credit: payee, amount: MAX, flags: BOTH });

  /** Makes units in which the payer has `has`, and the payee can take `takes`. */
  function funded(has: bigint, takes: bigint): Units {
    const units = unitsWithAccounts();
    book(units, 1, transferOf({ id: 1n, debit: bank, credit: payer, amount: has }));
    book(units, 2, transferOf({ id: 2n, debit: payee, credit: shop, amount: takes }));
    return units;
  }

  it('gets the same amount on a repeated decide, however the account has changed since', () => {
    const units = funded(3n, 10n);
    book(units, 2, event);
    const [asked] = units.asks(2);
    const [first] = units.of(1).apply(asked!.command);
    expect(first).toMatchObject({ status: S.created, booked: 3n });
    book(units, 1, transferOf({ id: 3n, debit: bank, credit: payer, amount: 50n }));
    restart(units);
    expect(units.of(1).apply(asked!.command)).toEqual([first]);
    units.ask(asked!);
    expect(balancesOf(units)).toEqual([0n, 3n, 0n, 3n]);
  });
});

describe('an import between units', () => {
  /** Returns a time that accounts are older than, and that all units' clocks are past. */
  function past(units: Units): bigint {
    const first = units.all.map(({ now }) => now).reduce((a, b) => (a > b ? a : b));
    for (const unit of units.all) unit.advanceTo(first + 1_000n);
    return first;
  }

  const imported = (id: bigint, timestamp: bigint, more: Partial<TransferFields> = {}) =>
    transferOf({
      ...{ id, debit: payer, credit: payee, amount: 5n, timestamp },
      ...more,
      flags: F.imported | (more.flags ?? 0),
    });
  const newest = (units: Units, unit: number) => units.of(unit).plain.lastRowTimestamp;

  it('has the given timestamp in both units, and does not prevent later imports', () => {
    const units = unitsWithAccounts();
    const first = past(units);
    book(units, 1, imported(1n, first));
    restart(units);
    units.settle();
    expect(balancesOf(units)).toEqual([0n, 5n, 0n, 5n]);
    expect([newest(units, 1), newest(units, 2)]).toEqual([first, first]);
    const [again] = book(units, 1, imported(1n, first + 1n));
    expect(again).toMatchObject({ status: S.exists, timestamp: first });
    const local = imported(2n, first + 1n, { credit: bank });
    expect(book(units, 1, local)[0]!.status).toBe(S.created);
  });

  it('is booked right after the rows that were booked while it was open', () => {
    const units = unitsWithAccounts();
    const first = past(units);
    book(units, 1, imported(1n, first), imported(2n, first + 9n, { credit: bank }));
    units.settle();
    expect([newest(units, 1), newest(units, 2)]).toEqual([first + 10n, first]);
    expect(book(units, 1, imported(1n, first))[0]!.timestamp).toBe(first);
  });

  it('is refused by a unit that has newer rows, even the second one, and its id stays free', () => {
    const units = unitsWithAccounts();
    const first = past(units);
    book(units, 2, imported(9n, first + 5n, { debit: shop }));
    book(units, 1, imported(1n, first));
    const [asked] = units.asks(1);
    const { imported_event_timestamp_must_not_regress: regresses } = S;
    expect(units.ask(asked!)![0]!.status).toBe(regresses);
    expect(balancesOf(units)).toEqual([0n, 0n, 0n, 5n]);
    expect(book(units, 1, imported(1n, first + 6n))[0]!.status).toBe(crossing_opened);
    units.settle();
    expect(balancesOf(units)).toEqual([0n, 5n, 0n, 10n]);
    expect(book(units, 1, imported(2n, first + 6n))[0]!.status).toBe(regresses);
  });

  it("must be newer than each account, as checked by its unit, and older than both units' clocks", () => {
    const units = unitsWithAccounts();
    const first = past(units);
    const late = accountIn(2, 2);
    const events = [accountOf({ id: late })];
    units.of(2).apply({ kind: 'accounts', events, balances: false });
    const statusOf = (event: TransferFields): number => {
      book(units, 1, event);
      return units.ask(units.asks(1)[0]!)![0]!.status;
    };
    expect(statusOf(imported(1n, first, { credit: late }))).toBe(
      S.imported_event_timestamp_must_postdate_credit_account,
    );
    units.of(1).advanceTo(first + 90_000n);
    expect(statusOf(imported(2n, first + 80_000n))).toBe(
      S.imported_event_timestamp_must_not_advance,
    );
  });

  it('may be pending, and be posted or voided by an import, which the other unit can’t refuse', () => {
    const units = unitsWithAccounts();
    const first = past(units);
    const hold = { flags: F.pending };
    book(units, 1, imported(1n, first, hold), imported(2n, first + 1n, hold));
    units.settle();
    expect(balancesOf(units)).toEqual([10n, 0n, 10n, 0n]);
    book(units, 2, imported(9n, first + 500n, { debit: shop, credit: payee }));
    const end = (id: bigint, pendingId: bigint, flags: number) =>
      imported(id, first + 100n + id, { pendingId, flags, amount: 0n, ledger: 0, code: 0 });
    const post = { ...end(3n, 1n, F.postPendingTransfer), amount: 4n };
    const ends = book(units, 1, post, end(4n, 2n, F.voidPendingTransfer));
    expect(ends.map(({ status }) => status)).toEqual([crossing_opened, crossing_opened]);
    units.settle();
    restart(units);
    expect(balancesOf(units)).toEqual([0n, 4n, 0n, 9n]);
    expect(newest(units, 2)).toBe(first + 502n);
    expect(book(units, 1, post)[0]).toMatchObject({ status: S.exists, timestamp: post.timestamp });
  });
});

it('imports, and transfers that balance both sides, do not cross under the first rule version', () => {
  const units = new Units(0, RuleVersion.first);
  const unit = units.of(2);
  unit.apply({ kind: 'accounts', events: [accountOf({ id: payee })], balances: false });
  const out = { debit: payee, credit: payer };
  book(units, 2, transferOf({ id: 1n, ...out, flags: F.pending }));
  const items = [{ sequence: 1n, status: S.created }];
  unit.apply({ kind: 'complete', farUnit: 1, items, balances: false });
  const past = { ...out, timestamp: unit.now + 5n };
  unit.advanceTo(unit.now + 100n);
  const events = [
    { id: 2n, debit: payer, credit: payee, flags: BOTH },
    { id: 3n, ...past, flags: F.imported },
    { id: 4n, ...past, flags: F.imported | F.postPendingTransfer, pendingId: 1n },
  ];
  const statuses = () => events.map((event) => book(units, 2, transferOf(event))[0]!.status);
  expect(statuses()).toEqual(Array(3).fill(not_across_units));
  unit.ruleVersion = RuleVersion.common;
  expect(statuses()).toEqual(Array(3).fill(crossing_opened));
});
