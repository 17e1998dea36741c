import { expect, it } from 'vitest';
import type { TestBug } from './bug.ts';
import { findByTests } from './test-runs.ts';

const BUG: TestBug = {
  name: 'half-is-a-majority',
  fault: 'A majority is half.',
  in: 'majority',
  find: 'Math.floor(size / 2) + 1',
  replace: 'Math.floor(size / 2)',
  test: 'C51 a majority is more than half',
};

// `npm run mutants` shows all the time that bugs are found out.
it('reports a bug that no test catches, and those that prove nothing', async () => {
  const outcomes = await findByTests(
    [
      { ...BUG, replace: '1 + Math.floor(size / 2)' },
      { ...BUG, find: 'Math.ceil(size / 2) + 1' },
      { ...BUG, test: 'C51 a majority is half' },
      { ...BUG, replace: 'nothing' },
    ],
    { jobs: 2, onOutcome: () => {} },
  );
  expect(outcomes.map(({ verdict }) => verdict)).toEqual([
    'survived',
    'not_applicable',
    'test_unfit',
    'nonsense',
  ]);
});
