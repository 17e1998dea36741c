import { expect, it } from 'vitest';
import { colouredVerdicts } from './colour.ts';

const REPORT = 'zone-loss: FAIL\n  pass  all is ok\npassed';

it('a terminal gets verdicts in colour, and no other words', () => {
  expect(colouredVerdicts(REPORT, { isTTY: true, hasColors: () => true })).toBe(
    'zone-loss: \x1b[31mFAIL\x1b[39m\n  \x1b[32mpass\x1b[39m  all is ok\npassed',
  );
});

it('pipes, and terminals without colours, get the text as it is', () => {
  expect(colouredVerdicts(REPORT, { isTTY: false, hasColors: () => true })).toBe(REPORT);
  expect(colouredVerdicts(REPORT, { isTTY: true, hasColors: () => false })).toBe(REPORT);
});
