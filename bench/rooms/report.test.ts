import { expect, it } from 'vitest';
import { phaseOf } from './report.ts';

it('a phase counts its failures, and the whole of a pause that ends after it', () => {
  const asked = [
    { units: [1], dueMs: 10, answeredMs: 20 },
    { units: [1], dueMs: 50, answeredMs: 420 },
    { units: [2], dueMs: 60, answeredMs: null },
    { units: [2], dueMs: 110, answeredMs: 115 },
  ];
  expect(phaseOf('to five', { fromMs: 0, toMs: 100 }, asked)).toMatchObject({
    transfers: 3,
    failed: 1,
    slowestMs: 370,
    pauseMs: 400,
  });
});
