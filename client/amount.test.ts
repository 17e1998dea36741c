import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { formatAmount, parseAmount } from './amount.ts';

const SEED = 20_261_223;
const scale = fc.integer({ min: 0, max: 18 });

it('reads back every amount that it has written', async () => {
  const amount = fc.bigInt({ min: -(2n ** 128n), max: 2n ** 128n - 1n });
  await fc.assert(
    fc.property(amount, scale, (minor, places) => {
      expect(parseAmount(formatAmount(minor, places), places)).toBe(minor);
    }),
    { seed: SEED },
  );
});

it('takes a text for the amount that it says, or not at all', async () => {
  const digits = fc.stringMatching(/^-?\d{1,30}(\.\d{1,20})?$/);
  await fc.assert(
    fc.property(digits, scale, (text, places) => {
      const decimals = text.split('.')[1] ?? '';
      if (decimals.length > places) {
        expect(() => parseAmount(text, places)).toThrow('[invalid_argument] amount: ');
      } else {
        // In units of 10^-20 both sides are whole.
        const exact = BigInt(text.replace('.', '')) * 10n ** BigInt(20 - decimals.length);
        expect(parseAmount(text, places) * 10n ** BigInt(20 - places)).toBe(exact);
      }
    }),
    { seed: SEED },
  );
});

it.each(['', '.5', '5.', '+5', '1e3', '1,000', ' 5', '5\n', '0x5', '--5', '٥'])(
  'refuses %j',
  (text) => expect(() => parseAmount(text, 2)).toThrow('[invalid_argument] amount: '),
);

it('refuses numbers, which may be rounded already, and scales that no ledger has', () => {
  expect(() => parseAmount(12.5 as never, 2)).toThrow('amount: 12.5, must be a text');
  expect(() => formatAmount(1250 as never, 2)).toThrow('amount: 1250, must be a bigint');
  for (const wrong of [-1, 1.5, 19, undefined as never]) {
    expect(() => parseAmount('1', wrong)).toThrow(`scale: ${wrong}, must be 0 .. 18`);
    expect(() => formatAmount(1n, wrong)).toThrow(`scale: ${wrong}, must be 0 .. 18`);
  }
});
