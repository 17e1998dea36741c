import { expect, it } from 'vitest';
import { LoadAccounts } from '../../sim/load/accounts.ts';
import { SeededRng } from './seeded-rng.ts';
import { ACCOUNTS_PER_UNIT, FailoverLoad } from './transfers.ts';

it.each([1, 4, 37])('cycles through %i units from every zone, at even intervals', (units) => {
  const accounts = new LoadAccounts(units * ACCOUNTS_PER_UNIT, units);
  const transfers = new FailoverLoad(accounts);
  const { arrivals, mix } = transfers.traffic(500, 100, new SeededRng(1, 'load'));
  let refused = 0;
  for (let number = 0; number < 900; number += 1) {
    const turn = Math.floor(number / 3);
    const dueMs = arrivals.next();
    const { debit, credit, client } = mix.next(dueMs);
    const wanted = [500 + turn * 10, number % 3, 1 + (turn % units)];
    expect([dueMs, client, accounts.unitOf[debit]]).toEqual(wanted);
    expect(credit).not.toBe(debit);
    // An account that must be refused never gets money.
    expect(transfers.mustFail(credit)).toBe(false);
    if (transfers.mustFail(debit)) refused += 1;
  }
  expect(refused).toBeGreaterThan(60);
  expect(refused).toBeLessThan(120);
});
