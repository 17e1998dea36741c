import { expect, it } from 'vitest';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../../server/audit/testing/made-up-logs.ts';
import { smallBank } from '../../server/audit/testing/small-bank.ts';
import { unsealedWarning } from './unsealed.ts';

it('counts what a killed cluster has booked after its last seal', () => {
  expect(unsealedWarning(madeUpLogs(smallBank(), 2))).toMatch(/: 1 in unit 1\. /);
  // Nothing is signed of the seal of epoch 2.
  expect(unsealedWarning(madeUpLogs(smallBank(), 1))).toMatch(/: 5 in unit 1\. /);
});

it('gives no warning for a cluster that was stopped cleanly', () => {
  const unit = new MadeUpUnit(1, slotsOf());
  unit.account(1n);
  unit.account(2n);
  unit.transfer({ id: 10n, debit: 1n, credit: 2n, amount: 5n, moves: [0n, 5n] });
  unit.seal(1);
  expect(unsealedWarning(madeUpLogs([unit], 1))).toBe(null);
});
