import { describe, expect, it } from 'vitest';
import { AccountFlag, TransferFlag } from '../layout.ts';
import { InternalStatus, TransferStatus } from '../status.ts';
import { accountOf, type TransferFields, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { Units } from '../testing/units.ts';

const { created, linked_event_failed, exists } = TransferStatus;
const { linked, pending } = TransferFlag;
const ACCOUNTS = 3;
/**
 * These accounts are the bank's own, a customer's that can't be overdrawn, and one that takes fees.
 */
const bank = accountIn(1, 0);
const customer = accountIn(2, 1);
const fees = accountIn(3, 0);

function world(residentMax?: number): Units {
  const units = new Units(residentMax);
  for (const unit of units.all) {
    const events = Array.from({ length: ACCOUNTS }, (_, n) =>
      accountOf({
        id: accountIn(unit.unit, n),
        flags: [0, AccountFlag.debitsMustNotExceedCredits, AccountFlag.creditsMustNotExceedDebits][
          n
        ]!,
      }),
    );
    unit.apply({ kind: 'accounts', events, balances: false });
  }
  return units;
}

function chainOf(...members: Partial<TransferFields>[]): TransferFields[] {
  return members.map((member, i) => {
    const link = i < members.length - 1 ? linked : 0;
    return transferOf({ id: BigInt(i + 1), ...member, flags: (member.flags ?? 0) | link });
  });
}

/** The customer's fee is paid from what the loan brings. */
const LOAN = chainOf(
  { debit: bank, credit: customer, amount: 100n },
  { debit: customer, credit: fees, amount: 3n },
);

const statuses = (results: readonly { status: number }[] | null) =>
  results?.map(({ status }) => status) ?? null;

describe('a chain over units', () => {
  it('is booked atomically: later members spend what earlier ones bring, and nothing shows before', () => {
    const units = world();
    const opened = units.begin(1, LOAN);
    expect(statuses(opened)).toEqual(Array(2).fill(InternalStatus.crossing_opened));
    const [first] = units.asks(1);
    expect(units.ask(first!)).toBeNull();
    expect(units.of(2).account(customer)).toMatchObject({ creditsPending: 0n, creditsPosted: 0n });
    const spend = transferOf({ id: 9n, debit: customer, credit: accountIn(2, 0), amount: 1n });
    const [waits] = units.of(2).apply({ kind: 'transfers', events: [spend], balances: false });
    expect(waits!.status).toBe(InternalStatus.undecided);
    const [second] = units.asks(2);
    expect(statuses(units.ask(second!))).toEqual([created, created]);
    const done = units.ask(first!);
    expect(statuses(done)).toEqual([created, created]);
    expect(done!.map(({ timestamp }) => timestamp)).toEqual(opened.map((r) => r.timestamp));
    expect(units.of(1).account(bank)!.debitsPosted).toBe(100n);
    expect(units.of(2).account(customer)).toMatchObject({ debitsPosted: 3n, creditsPosted: 100n });
    expect(units.of(3).account(fees)!.creditsPosted).toBe(3n);
    expect(statuses(units.begin(1, LOAN))).toEqual([exists, linked_event_failed]);
  });

  it('resolves a local pending transfer after resolving another with that id in another unit', () => {
    const units = world();
    const ends = [2, 1].map((unit) => {
      const sides = { debit: accountIn(unit, 0), credit: accountIn(unit, 1) };
      const event = transferOf({ id: 90n, ...sides, amount: 5n, flags: pending });
      units.of(unit).apply({ kind: 'transfers', events: [event], balances: false });
      return { ...sides, pendingId: 90n, amount: 5n, flags: TransferFlag.postPendingTransfer };
    });
    const chain = chainOf({ debit: bank, credit: customer, amount: 1n }, ...ends);
    const opened = units.begin(1, chain);
    expect(statuses(opened)).toEqual(Array(3).fill(InternalStatus.crossing_opened));
    units.settle();
    expect(units.of(1).account(accountIn(1, 1))).toMatchObject({ creditsPosted: 5n });
    expect(units.of(2).account(customer)).toMatchObject({ creditsPosted: 6n });
  });

  it("balances although a client has reused its post's id in the unit that has only the post's credit side", () => {
    const units = world();
    const sides = { debit: bank, credit: accountIn(2, 0) };
    const reserve = transferOf({ id: 90n, ...sides, amount: 9n, flags: pending });
    units.of(1).apply({ kind: 'transfers', events: [reserve], balances: false });
    units.settle();
    const flags = TransferFlag.postPendingTransfer;
    units.begin(1, chainOf({ pendingId: 90n, ...sides, amount: 4n, flags }, sides));
    const [asked] = units.asks(1);
    expect(statuses(units.of(2).apply(asked!.command))).toEqual([created, created]);
    const others = { debit: accountIn(2, 0), credit: fees, amount: 3n };
    const opened = units.begin(2, chainOf(others, { ...others, id: 91n }));
    expect(statuses(opened)).toEqual(Array(2).fill(InternalStatus.crossing_opened));
    units.checkCut();
    units.settle();
    units.checkCut();
  });

  it('is unaffected by repeated and late messages, also across restarts', () => {
    const units = world(0);
    units.begin(1, LOAN);
    const [first] = units.asks(1);
    expect(units.ask(first!)).toBeNull();
    expect(units.ask(first!)).toBeNull();
    for (const unit of units.all) {
      unit.batch('once');
      unit.restart();
    }
    expect(units.ask(first!)).toBeNull();
    const [second] = units.asks(2);
    units.of(3).apply(second!.command);
    units.of(3).batch('once');
    units.of(3).restart();
    expect(statuses(units.ask(second!))).toEqual([created, created]);
    expect(statuses(units.ask(second!))).toEqual(Array(2).fill(InternalStatus.already_complete));
    units.of(2).batch('once');
    units.of(2).restart();
    expect(statuses(units.ask(first!))).toEqual([created, created]);
    units.begin(1, chainOf({ id: 7n, debit: bank, credit: customer }));
    units.settle();
    units.begin(1, chainOf({ id: 8n, debit: bank, credit: customer }));
    units.settle();
    const late = units.of(2).apply(first!.command);
    expect(statuses(late)).toEqual(Array(2).fill(InternalStatus.decision_forgotten));
    expect(units.of(3).account(fees)!.creditsPosted).toBe(3n);
  });

  it('is refused if it is not imported but its request is', () => {
    const units = world();
    const events = chainOf({ debit: bank, credit: customer }, { debit: customer, credit: fees });
    const request = { kind: 'transfers', events, balances: false, overUnits: true } as const;
    expect(statuses(units.of(1).apply({ ...request, imported: true }))).toEqual([
      TransferStatus.imported_event_expected,
      linked_event_failed,
    ]);
    expect(statuses(units.begin(1, events))).toEqual(Array(2).fill(InternalStatus.crossing_opened));
  });

  it.each([
    ['was reserved before', false],
    ['it reserves itself', true],
  ])('may release the most that an account can hold, which %s, and move as much', (_, isOwn) => {
    const units = world();
    const [vault, till] = [accountIn(1, 0), accountIn(3, 0)];
    const most = 2n ** 128n - 1n;
    const reserve = transferOf({
      ...{ id: 90n, debit: vault, credit: till, amount: most, flags: pending },
    });
    if (!isOwn) {
      units.of(1).apply({ kind: 'transfers', events: [reserve], balances: false });
      units.settle();
    }
    const release = { pendingId: 90n, amount: 0n, flags: TransferFlag.voidPendingTransfer };
    const chain = chainOf(
      ...(isOwn ? [reserve] : []),
      { id: 91n, debit: vault, credit: till, ...release },
      { id: 92n, debit: vault, credit: till, amount: most },
    );
    units.begin(1, chain);
    const other = transferOf({ id: 93n, debit: vault, credit: accountIn(1, 1), amount: 1n });
    const [waits] = units.of(1).apply({ kind: 'transfers', events: [other], balances: false });
    expect(waits!.status).toBe(InternalStatus.undecided);
    units.settle();
    expect(units.of(1).account(vault)).toMatchObject({ debitsPending: 0n, debitsPosted: most });
    expect(units.of(3).account(till)).toMatchObject({ creditsPending: 0n, creditsPosted: most });
  });

  it('protects its earmarked money from an overdrawing debit', () => {
    const units = world();
    const [till, flags] = [accountIn(2, 0), TransferFlag.overdrawing];
    const apply = (fields: Partial<TransferFields>) =>
      statuses(
        units.of(2).apply({ kind: 'transfers', events: [transferOf(fields)], balances: false }),
      );
    apply({ id: 90n, debit: till, credit: customer, amount: 100n });
    const payment = { debit: customer, amount: 50n };
    units.begin(2, chainOf({ ...payment, credit: bank }, { ...payment, credit: fees }));
    const forced = { id: 91n, debit: customer, credit: till, amount: 1n, flags };
    expect(apply(forced)).toEqual([InternalStatus.undecided]);
    units.settle();
    expect(apply(forced)).toEqual([created]);
  });

  it('aborts if an open crossing has one of its ids, to avoid deadlock', () => {
    const units = world();
    const there = transferOf({ id: 2n, debit: customer, credit: fees, amount: 0n });
    units.of(2).apply({ kind: 'transfers', events: [there], balances: false });
    units.begin(1, LOAN);
    expect(statuses(units.ask(units.asks(1)[0]!))).toEqual([
      linked_event_failed,
      InternalStatus.gives_way,
    ]);
    // The other way round the single transfer gives way.
    units.settle();
    units.begin(
      1,
      chainOf(
        { id: 5n, debit: bank, credit: fees },
        { id: 6n, debit: accountIn(2, 0), credit: fees },
      ),
    );
    units.ask(units.asks(1)[0]!);
    const single = transferOf({ id: 6n, debit: accountIn(3, 0), credit: customer });
    units.of(3).apply({ kind: 'transfers', events: [single], balances: false });
    expect(statuses(units.ask(units.asks(3)[0]!))).toEqual([InternalStatus.gives_way]);
    units.settle();
  });
});
