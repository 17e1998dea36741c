import { describe, expect, it } from 'vitest';
import { AccountFlag } from '../layout.ts';
import { spreadId } from '../model/fields.ts';
import { AccountStatus, InternalStatus } from '../status.ts';
import { type AccountFields, accountOf } from '../testing/records.ts';
import { accountIn, UNITS, unitOfAccount } from '../testing/slots.ts';
import type { UnitUnderTest } from '../testing/unit-under-test.ts';
import { Units } from '../testing/units.ts';

const { created, linked_event_failed, exists } = AccountStatus;
const { crossing_opened, in_flight, gives_way, wrong_unit } = InternalStatus;
const { linked, spread, imported } = AccountFlag;
/** Each unit has one of these accounts. */
const [a, b, c] = UNITS.map((unit) => accountIn(unit, 0)) as [bigint, bigint, bigint];
const fees = spreadId(1);

function chainOf(...members: Partial<AccountFields>[]): AccountFields[] {
  return members.map((member, i) => {
    const link = i < members.length - 1 ? linked : 0;
    return accountOf({ ...member, flags: (member.flags ?? 0) | link });
  });
}

const CUSTOMER = chainOf({ id: a }, { id: b }, { id: c });

const statuses = (results: readonly { status: number }[] | null) =>
  results?.map(({ status }) => status) ?? null;

const all = (status: number) => Array(3).fill(status);

/** Sends a chain to its first unit, and drives what is open until that unit has the outcome. */
function create(units: Units, ...members: Partial<AccountFields>[]): number[] {
  const chain = chainOf(...members);
  const home = unitOfAccount(chain[0]!.id);
  const begun = statuses(units.beginAccounts(home, chain))!;
  for (let round = 0; round < 3 && begun[0] === crossing_opened; round += 1) {
    for (const asked of UNITS.flatMap((unit) => units.asks(unit))) {
      const outcome = units.ask(asked);
      if (outcome !== null && asked.from === home) return statuses(outcome)!;
    }
  }
  return begun;
}

function plainly(units: Units, ...events: Partial<AccountFields>[]): number[] {
  const unit = units.of(unitOfAccount(events[0]!.id!));
  const command = { kind: 'accounts', events: events.map(accountOf), balances: false } as const;
  return statuses(unit.apply(command))!;
}

function takePart(unit: UnitUnderTest, id: bigint): number {
  const events = [accountOf({ id, flags: spread })];
  return unit.apply({ kind: 'accounts', events, balances: false, parts: true })[0]!.status;
}

/** Returns the units that have an account of that id. */
function unitsWith(units: Units, id: bigint): number[] {
  return units.all.filter((unit) => unit.account(id) !== null).map(({ unit }) => unit);
}

function restart(units: Units): void {
  for (const unit of units.all) {
    unit.batch('once');
    unit.restart();
  }
}

describe('a chain of new accounts over units', () => {
  it("creates all accounts, each with its own unit's timestamp, and none before the last unit agrees", () => {
    const units = new Units();
    expect(statuses(units.beginAccounts(1, CUSTOMER))).toEqual(all(crossing_opened));
    const [first] = units.asks(1);
    expect(units.ask(first!)).toBeNull();
    expect([a, b, c].flatMap((id) => unitsWith(units, id))).toEqual([]);
    const [second] = units.asks(2);
    expect(statuses(units.ask(second!))).toEqual(all(created));
    expect(statuses(units.ask(first!))).toEqual(all(created));
    expect([a, b, c].map((id) => unitsWith(units, id))).toEqual([[1], [2], [3]]);
    expect(create(units, ...CUSTOMER)).toEqual([exists, linked_event_failed, linked_event_failed]);
  });

  it('that any unit refuses creates none, and may be sent again', () => {
    const units = new Units();
    const refused = create(units, { id: a }, { id: b }, { id: c, code: 0 });
    const { code_must_not_be_zero } = AccountStatus;
    expect(refused).toEqual([linked_event_failed, linked_event_failed, code_must_not_be_zero]);
    expect([a, b, c].flatMap((id) => unitsWith(units, id))).toEqual([]);
    expect(create(units, ...CUSTOMER)).toEqual(all(created));
  });

  it('creates none if one of the ids exists anywhere', () => {
    const units = new Units();
    for (const id of [b, c]) {
      const unit = unitOfAccount(id);
      // The account must be linked there too, or it would differ in that.
      plainly(units, ...chainOf({ id }, { id: accountIn(unit, 9) }));
      const before = accountIn(1, 1);
      const after = accountIn(3, 1);
      const refused: number[] = [linked_event_failed, exists, linked_event_failed];
      expect(create(units, { id: before }, { id }, { id: after })).toEqual(refused);
      expect(create(units, { id: before }, { id, code: 2 }, { id: after })).toEqual(
        refused.with(1, AccountStatus.exists_with_different_code),
      );
      expect([before, after].flatMap((other) => unitsWith(units, other))).toEqual([]);
    }
  });

  it('refuses an id that it contains twice, whichever unit owns it', () => {
    const units = new Units();
    for (const id of [a, b, c]) {
      const twice = create(units, { id: accountIn(1, 1) }, { id: accountIn(2, 1) }, { id }, { id });
      expect(twice.slice(0, 3)).toEqual(all(linked_event_failed));
      expect(twice[3]).toBe(AccountStatus.exists_with_different_flags);
    }
    expect(units.all.map((unit) => unit.accounts())).toEqual([[], [], []]);
  });

  it('refuses imported accounts, and starts only in the unit of its first account', () => {
    const units = new Units();
    const past = { id: b, flags: imported, timestamp: 5n };
    const unsupported = AccountStatus.crossing_chain_unsupported;
    expect(create(units, { id: a }, past)).toEqual([linked_event_failed, unsupported]);
    expect(statuses(units.beginAccounts(2, CUSTOMER))).toEqual(
      all(linked_event_failed).with(0, wrong_unit),
    );
  });

  it('refuses new accounts among those that are imported', () => {
    const units = new Units();
    const events = CUSTOMER.map((account) => accountOf(account));
    const request = { kind: 'accounts', events, balances: false, overUnits: true } as const;
    expect(statuses(units.of(1).apply({ ...request, imported: true }))).toEqual(
      all(linked_event_failed).with(0, AccountStatus.imported_event_expected),
    );
  });

  it('creates new accounts although the unit has just imported others', () => {
    const units = new Units();
    for (const unit of UNITS) {
      const past = { id: accountIn(unit, 5), flags: imported, timestamp: 5n };
      expect(plainly(units, past)).toEqual([created]);
    }
    expect(create(units, ...CUSTOMER)).toEqual(all(created));
  });

  it('may have spread accounts, which get a part in every unit, or in none', () => {
    const units = new Units();
    const bank = [{ id: accountIn(2, 3) }, { id: fees, flags: spread }, { id: a }];
    expect(create(units, ...bank.with(2, { id: a, ledger: 0 } as { id: bigint }))).toEqual(
      all(linked_event_failed).with(2, AccountStatus.ledger_must_not_be_zero),
    );
    expect(unitsWith(units, fees)).toEqual([]);
    expect(create(units, ...bank)).toEqual(all(created));
    expect(unitsWith(units, fees)).toEqual([1, 2, 3]);
    // The spread account comes first, and alone: nothing else makes the chain go over units.
    const cash = { id: spreadId(2), flags: spread };
    expect(create(units, cash)).toEqual([created]);
    expect(unitsWith(units, cash.id)).toEqual([1, 2, 3]);
  });

  it('locks its ids while it is open, also across restarts', () => {
    const units = new Units(0);
    units.beginAccounts(1, chainOf({ id: a }, { id: b }, { id: fees, flags: spread }));
    expect(units.ask(units.asks(1)[0]!)).toBeNull();
    const expectKept = () => {
      for (const id of [a, b]) expect(plainly(units, { id })).toEqual([in_flight]);
      for (const unit of [1, 2]) expect(takePart(units.of(unit), fees)).toBe(in_flight);
    };
    expectKept();
    restart(units);
    expectKept();
    // A unit that was not asked yet knows nothing of the account, and refuses it then.
    expect(takePart(units.of(3), fees)).toBe(created);
    units.settle();
    expect([a, b].flatMap((id) => unitsWith(units, id))).toEqual([]);
    expect(plainly(units, { id: a })).toEqual([created]);
    expect(takePart(units.of(1), fees)).toBe(created);
  });

  it('aborts if another chain has locked the same accounts, to avoid deadlock', () => {
    const units = new Units();
    units.beginAccounts(1, CUSTOMER);
    units.beginAccounts(2, chainOf({ id: b }, { id: a }));
    const [ours] = units.asks(1);
    const [theirs] = units.asks(2);
    const gaveWay = [linked_event_failed, gives_way, linked_event_failed];
    expect(statuses(units.ask(ours!))).toEqual(gaveWay);
    expect(statuses(units.ask(theirs!))).toEqual([created, created]);
    expect(create(units, ...CUSTOMER)).toEqual([
      AccountStatus.exists_with_different_flags,
      linked_event_failed,
      linked_event_failed,
    ]);
  });

  it('is unaffected by repeated and late messages, also across restarts', () => {
    const units = new Units(0);
    units.beginAccounts(1, CUSTOMER);
    const [first] = units.asks(1);
    expect(units.ask(first!)).toBeNull();
    expect(units.ask(first!)).toBeNull();
    restart(units);
    expect(units.ask(first!)).toBeNull();
    const [second] = units.asks(2);
    units.of(3).apply(second!.command);
    restart(units);
    expect(statuses(units.ask(second!))).toEqual(all(created));
    expect(statuses(units.ask(second!))).toEqual(all(InternalStatus.already_complete));
    restart(units);
    expect(statuses(units.ask(first!))).toEqual(all(created));
    // Only the next message acknowledges that the first chain is complete.
    create(units, { id: accountIn(1, 1) }, { id: accountIn(2, 1) });
    create(units, { id: accountIn(1, 2) }, { id: accountIn(2, 2) });
    const late = units.of(2).apply(first!.command);
    expect(statuses(late)).toEqual(all(InternalStatus.decision_forgotten));
    for (const unit of units.all) unit.replay();
  });
});
