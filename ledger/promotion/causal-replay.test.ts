import { describe, expect, it } from 'vitest';
import { AccountFlag, TransferFlag } from '../layout.ts';
import { spreadId } from '../model/fields.ts';
import { accountOf } from '../testing/records.ts';
import { UNITS, unitOfAccount } from '../testing/slots.ts';
import { BANK, PAYEE, PAYER, SHOP, TwoUnits } from '../testing/two-units.ts';
import { CausalReplay } from './causal-replay.ts';

/** True if the survivor may keep the entry that the cluster's unit has applied last. */
function keeps(survivor: TwoUnits, cluster: TwoUnits, unit: number): boolean {
  const replay = new CausalReplay(survivor.machines);
  for (const each of UNITS) replay.applied(each);
  return replay.mayApply(unit, cluster.lastEntry(unit));
}

describe('a Decide', () => {
  const cluster = new TwoUnits().book(1n).decide();

  it('is kept once its crossing is open', () => {
    expect(keeps(new TwoUnits(), cluster, 2)).toBe(false);
    expect(keeps(new TwoUnits().book(1n), cluster, 2)).toBe(true);
  });

  it("is not kept if a deposed leader's transfer has its sequence", () => {
    expect(keeps(new TwoUnits().book(1n, { amount: 6n }), cluster, 2)).toBe(false);
  });

  it('is not kept if its crossing was opened only after a later seal', () => {
    const [late, early] = [new TwoUnits(), new TwoUnits().book(1n)];
    late.of(1).seal();
    early.of(1).seal();
    expect(keeps(late.book(1n), cluster, 2)).toBe(false);
    expect(keeps(early, cluster, 2)).toBe(true);
  });

  it('waits until the crossings that it forgets are complete', () => {
    const twoOpen = () => new TwoUnits().book(1n).book(2n);
    const later = twoOpen().complete().decide();
    expect(keeps(twoOpen().decide(), later, 2)).toBe(false);
    expect(keeps(twoOpen().complete(), later, 2)).toBe(true);
  });
});

describe('a Complete', () => {
  const cluster = new TwoUnits().book(1n).complete();

  it('is kept once its crossing is decided', () => {
    expect(keeps(new TwoUnits().book(1n), cluster, 1)).toBe(false);
    expect(keeps(new TwoUnits().book(1n).decide(), cluster, 1)).toBe(true);
  });

  it('is not kept if a deposed leader has decided otherwise', () => {
    const flags = TransferFlag.pending | TransferFlag.closingDebit;
    const closed = new TwoUnits().book(2n, { debit: PAYEE, credit: SHOP, flags }, 2);
    expect(keeps(closed.book(1n).decide(), cluster, 1)).toBe(false);
  });

  it('is not kept if a deposed leader has booked another amount', () => {
    const flags = TransferFlag.balancingDebit | TransferFlag.balancingCredit;
    const swept = (has: bigint) =>
      new TwoUnits()
        .book(1n, { debit: BANK, credit: PAYER, amount: has })
        .book(2n, { debit: PAYEE, credit: SHOP, amount: 10n }, 2)
        .book(3n, { amount: 100n, flags }, 2);
    const three = swept(3n).complete(2);
    expect(keeps(swept(4n).decide(2), three, 2)).toBe(false);
    expect(keeps(swept(3n).decide(2), three, 2)).toBe(true);
  });
});

it('a part of a spread account is kept once its own unit has the account', () => {
  const events = [accountOf({ id: spreadId(1), flags: AccountFlag.spread })];
  const own = unitOfAccount(spreadId(1));
  const other = 1 + (own % UNITS.length);
  const [cluster, survivor] = [new TwoUnits(), new TwoUnits()];
  cluster.of(other).apply({ kind: 'accounts', events, balances: false, parts: true });
  expect(keeps(survivor, cluster, other)).toBe(false);
  survivor.of(own).apply({ kind: 'accounts', events, balances: false });
  expect(keeps(survivor, cluster, other)).toBe(true);
});
