import { describe, expect, it } from 'vitest';
import { RESULT_WITH_BALANCES_WORDS } from '../../ledger/layout.ts';
import { AccountBit, accountOf, Flag, U128_MAX } from '../../ledger/model/fields.ts';
import { CREATED, TransferStatus } from '../../ledger/status.ts';
import { LinkedUnits } from '../testing/linked-units.ts';
import { LEDGER, ThreeUnits } from '../testing/three-units.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
/** A chain needs some ways to the far zone and back, and no time-out has to help. */
const SOON_MS = 200;

describe('a chain over units', () => {
  it('does not wait for another chain that arrived with it and has further to go', () => {
    const units = new LinkedUnits(seed, 3);
    units.hold(3, true);
    const long = units.send(10, 1, 2, 3);
    const short = units.send(20, 1, 2, 1);
    units.runMs(SOON_MS);
    expect(short.statuses).toEqual([CREATED, CREATED]);
    expect(long.statuses).toBeNull();
    units.hold(3, false);
    units.runMs(SOON_MS);
    expect(long.statuses).toEqual([CREATED, CREATED]);
  });

  it('is polled now and then, not constantly, by a transfer that waits for one of its ids', () => {
    const units = new LinkedUnits(seed, 3);
    units.hold(3, true);
    const chain = units.send(10, 2, 3, 2);
    units.until(() => units.leader(2).openCrossings.count === 2);
    const other = units.send(11, 1, 2);
    const { index } = units.leader(2).machine;
    units.runMs(800);
    expect(units.leader(2).machine.index - index).toBeLessThan(12); // once each 100 ms
    expect(other.statuses).toBeNull();
    units.hold(3, false);
    units.runMs(SOON_MS);
    expect(chain.statuses).toEqual([CREATED, CREATED]);
    expect(other.statuses).toEqual([TransferStatus.exists_with_different_debit_account_id]);
  });

  it('does not yield for ever to a chain with the same ids that goes the opposite way', () => {
    const units = new LinkedUnits(seed, 2);
    const pairs = [10, 20, 30, 40].map((id) => [units.send(id, 1, 2, 1), units.send(id, 2, 1, 2)]);
    units.until(() => pairs.flat().every(({ statuses }) => statuses !== null));
    const { exists_with_different_debit_account_id: refused } = TransferStatus;
    for (const pair of pairs) {
      const outcomes = new Set(pair.map(({ statuses }) => statuses![0]));
      expect(outcomes).toEqual(new Set([refused, CREATED]));
    }
  });

  it('is refused though a later sweep of its request prepares on its account in every round', () => {
    const units = new ThreeUnits();
    const [payee, payer] = units.customers as [bigint, bigint];
    const other = units.accountIn(1, payee + 1n);
    const flags = AccountBit.debitsLimited;
    units.create([payee, payer, other].map((id) => accountOf({ id, ledger: LEDGER, flags })));
    for (const id of [10n, 20n, 30n]) {
      const results = units.book(
        { id, debit: payer, credit: payee, flags: Flag.linked },
        { id: id + 1n, debit: other, credit: payee },
        { id: id + 2n, debit: payer, credit: other, amount: U128_MAX, flags: Flag.balancingDebit },
      );
      const { exceeds_credits, linked_event_failed } = TransferStatus;
      const statuses = [0, 1, 2].map((i) => results[i * RESULT_WITH_BALANCES_WORDS]);
      expect(statuses).toEqual([exceeds_credits, linked_event_failed, CREATED]);
    }
  });

  it('is answered at once though it was requested again in the entry that completes it', () => {
    const units = new LinkedUnits(seed, 3);
    units.hold(3, true);
    const sent = units.send(10, 1, 2, 3);
    units.until(() => units.leader(2).openCrossings.count > 0);
    units.hold(2, true);
    units.world.reconnect(1, 2);
    units.runMs(SOON_MS);
    units.hold(3, false);
    units.runMs(SOON_MS);
    expect(sent.statuses).toBeNull();
    units.hold(2, false);
    units.runMs(SOON_MS);
    expect(sent.statuses).toEqual([CREATED, CREATED]);
  });
});
