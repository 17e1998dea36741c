import Sqlite from 'better-sqlite3';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SEALED_ACCOUNT_WORDS } from '../../../ledger/audit-layout.ts';
import { bytesOf } from '../../../ledger/words.ts';
import { REGION_ACCOUNTS, STATES_TABLE, StateStore } from './state-store.ts';

const FIRST_TABLE = `CREATE TABLE state (account, epoch, state, PRIMARY KEY (account, epoch))`;

/** A state's first and last word tell the account, and the epoch of its change. */
function statesOf(accounts: readonly number[], epochOf: (account: number) => number): Uint32Array {
  const states = new Uint32Array(accounts.length * SEALED_ACCOUNT_WORDS);
  for (const [i, account] of accounts.entries()) {
    states[i * SEALED_ACCOUNT_WORDS] = account;
    states[(i + 1) * SEALED_ACCOUNT_WORDS - 1] = epochOf(account);
  }
  return states;
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** The first `firstSeals` are stored as the first version of a file does. */
function sealing(firstSeals = 0) {
  const database = new Sqlite(':memory:');
  database.exec(FIRST_TABLE);
  const store = new StateStore(database);
  /** For each seal, these are the epochs in which its accounts last changed. */
  const seals: number[][] = [];
  const seal = (count: number, isChanged: (account: number) => boolean): void => {
    const [before, epoch] = [seals.at(-1) ?? [], seals.length + 1];
    const changed = upTo(count).filter((account) => account >= before.length || isChanged(account));
    const now = [...before];
    for (const account of changed) now[account] = epoch;
    seals.push(now);
    if (epoch === firstSeals + 1) database.exec(STATES_TABLE);
    const chunks = upTo(Math.ceil(changed.length / 3_000))
      .map((i) => changed.slice(i * 3_000, (i + 1) * 3_000))
      .map((some) => ({ accounts: Uint32Array.from(some), states: statesOf(some, () => epoch) }));
    // Rows with and without compression lie in one file.
    store.add(epoch, count, chunks, epoch % 3 !== 0);
  };
  const expectAllSeals = (isKept = (_epoch: number): boolean => true): void => {
    for (const [i, epochs] of seals.entries()) {
      if (!isKept(i + 1)) continue;
      const regions = upTo(Math.ceil(epochs.length / REGION_ACCOUNTS));
      const read = Buffer.concat(regions.map((n) => bytesOf(store.at(i + 1, epochs.length, n))));
      const expected = statesOf(upTo(epochs.length), (account) => epochs[account]!);
      expect(read.equals(bytesOf(expected)), `epoch ${i + 1}`).toBe(true);
    }
  };
  const whole = (): unknown[] =>
    database.prepare('SELECT epoch, region FROM states WHERE behind = 0 ORDER BY 1, 2').raw().all();
  return { database, store, seal, expectAllSeals, whole };
}

test('the states of every seal can be read, also those of the first version and beside thinned ones', async () => {
  const step = fc.record({
    added: fc.nat(6),
    every: fc.integer({ min: 1, max: 5 }),
    at: fc.nat(4),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25, size: 'max' }), fc.nat(3), (steps, firstSeals) => {
      const { database, store, seal, expectAllSeals } = sealing(firstSeals);
      let count = 0;
      const counts = steps.map(({ added, every, at }) => {
        count += count < 20 ? added : added >> 2;
        seal(count, (account) => account % every === at);
        return count;
      });
      expectAllSeals();
      if (steps.length < 12) return;
      for (const epoch of [6, 12]) store.thin(0, epoch - 6, epoch, counts[epoch - 1]!);
      expectAllSeals((epoch) => epoch === 6 || epoch >= 12);
      const left = database.prepare('SELECT epoch FROM states WHERE epoch < 12 AND epoch != 6');
      expect(left.all()).toEqual([]);
    }),
    { numRuns: 60 },
  );
});

test('a region is thinned in steps, and the last seal of the day is right after each', () => {
  const { database, store, seal, expectAllSeals } = sealing();
  for (let i = 0; i < 1_100; i += 1) seal(5, (account) => account === i % 3);
  const steps = upTo(2).map(() => {
    const isMore = store.thin(0, 1, 1_099, 5);
    expectAllSeals((epoch) => epoch === 1 || epoch >= 1_099);
    return [isMore, database.prepare('SELECT count(*) FROM states').pluck().get()];
  });
  expect(steps).toEqual([
    [true, 1_100 - 1_024],
    [false, 3],
  ]);
});

test('regions that fall due together are written whole one after the other', () => {
  const { seal, expectAllSeals, whole } = sealing();
  for (let i = 0; i < 7; i += 1) seal(REGION_ACCOUNTS + 100, (account) => account % 2 === i % 2);
  expect(whole()).toEqual([
    [1, 0],
    [1, 1],
    [5, 0],
    [6, 1],
  ]);
  expectAllSeals();
});

test.each([
  ['DELETE FROM states WHERE epoch = 1', 'lacks account 1'],
  [`UPDATE states SET states = x'01020304' WHERE epoch = 2`, 'has broken states'],
  ['UPDATE states SET states = substr(states, 1, 20) WHERE epoch = 1', 'has broken states'],
  ['UPDATE states SET states = (SELECT states FROM states WHERE epoch = 2)', 'has broken states'],
  ['UPDATE states SET states = (SELECT states FROM states WHERE epoch = 1)', 'has broken states'],
])('states are not made up after %s', (sql, text) => {
  const { database, store, seal } = sealing();
  for (let i = 0; i < 2; i += 1) seal(3, (account) => account === 0);
  database.exec(sql);
  expect(() => store.at(2, 3, 0)).toThrow(text);
});
