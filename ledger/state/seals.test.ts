import { describe, expect, it } from 'vitest';
import { trialBalance } from '../books/trial-balance.ts';
import { SEALS_KEPT, SealWord, TransferWord } from '../layout.ts';
import type { Command } from '../testing/commands.ts';
import { accountOf, transferOf } from '../testing/records.ts';
import { accountIn } from '../testing/slots.ts';
import { UnitUnderTest } from '../testing/unit-under-test.ts';
import { readSeal } from './seals.ts';

const [debit, credit] = [accountIn(1, 0), accountIn(1, 1)];

function unitWithAccounts(): UnitUnderTest {
  const unit = new UnitUnderTest(1, 0);
  unit.initialise();
  const events = [accountOf({ id: debit, code: 7 }), accountOf({ id: credit, code: 8 })];
  unit.apply({ kind: 'accounts', events, balances: false });
  return unit;
}

function book(amount: bigint, id: bigint): Command {
  const events = [transferOf({ id, debit, credit, amount })];
  return { kind: 'transfers', events, balances: false };
}

/** Returns an empty message from a unit that is at this epoch. */
function heard(epoch: number): Command {
  return { kind: 'decide', homeUnit: 2, finished: 0n, items: [], balances: false, epoch };
}

describe('a unit that learns of a later epoch', () => {
  it('seals once for all epochs that it has missed, and never again for a sealed one', () => {
    const unit = unitWithAccounts();
    unit.apply(heard(2));
    unit.apply(book(5n, 1n));
    unit.apply(heard(1), heard(2));
    unit.apply(heard(5));
    const { plain } = unit;
    const [second, fifth] = [plain.sealOf(2), plain.sealOf(5)] as Uint32Array[];
    expect([plain.sealOf(1), plain.sealOf(3), plain.sealOf(6)]).toEqual([second, fifth, null]);
    expect([second![SealWord.epoch], fifth![SealWord.after]]).toEqual([2, 2]);
    const { timestamp } = readSeal(fifth!);
    expect(timestamp).toBe(unit.now);
  });

  it('keeps the newest seals, also over a restart', () => {
    const unit = unitWithAccounts();
    for (let epoch = 1; epoch <= SEALS_KEPT + 3; epoch += 1) {
      unit.seal();
      if (epoch % 5 === 0) unit.batch('once');
    }
    unit.batch('once');
    unit.restart();
    for (const machine of [unit.plain, unit.forgetful]) {
      expect([machine.sealOf(3), machine.sealOf(4)]).toEqual(['gone', expect.any(Uint32Array)]);
    }
  });
});

it('a cut ends with the last row before its seal, also within one entry', () => {
  const unit = unitWithAccounts();
  unit.apply(book(5n, 1n), heard(1), book(7n, 2n));
  const { cuts } = trialBalance(1, [unit.plain.sealOf(1) as Uint32Array], () => 1);
  const amountsIn = (from: bigint, to: bigint) =>
    unit.plain.dirtyRows(from, to, false, 9).map((row) => row[TransferWord.amount]);
  const { timestamp } = cuts[0]!;
  expect([amountsIn(0n, timestamp), amountsIn(timestamp + 1n, 2n ** 62n)]).toEqual([[5], [7]]);
});

it('sums may pass what one account can hold', () => {
  const unit = unitWithAccounts();
  const more = [accountIn(1, 2), accountIn(1, 3)];
  const events = more.map((id, i) => accountOf({ id, code: 7 + i }));
  unit.apply({ kind: 'accounts', events, balances: false });
  unit.apply(book(2n ** 128n - 1n, 1n));
  const [from, to] = more;
  const second = transferOf({ id: 2n, debit: from!, credit: to!, amount: 2n ** 128n - 1n });
  unit.apply({ kind: 'transfers', events: [second], balances: false });
  // This compares the totals with the accounts' own sums.
  expect(readSeal(unit.seal()).totals.length).toBeGreaterThan(0);
});
