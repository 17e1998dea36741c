import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { exactTime, Formatter } from './format.ts';
import { decodeU128, idText, parseNumber, u128Bytes } from './u128.ts';

const U128_MAX = 2n ** 128n - 1n;
const plain = (text: string) => text.replaceAll('\u00a0', ' ');

it.each([
  ['en-US', '1,234,567.89 EUR', '-5 JPY', '0.0005 gold g', '01/31/2026, 11:04:05.123 PM'],
  ['de-DE', '1.234.567,89 EUR', '-5 JPY', '0,0005 gold g', '31.01.2026, 23:04:05,123'],
  ['zh-CN', '1,234,567.89 EUR', '-5 JPY', '0.0005 gold g', '2026/01/31 23:04:05.123'],
])('writes money and times in %s', (language, ...texts) => {
  const format = new Formatter([language], 'UTC');
  const written = [
    format.money(123_456_789n, { currency: 'EUR', scale: 2 }),
    format.money(-5n, { currency: 'Bank of Nara', currencyCode: 'JPY', scale: 0 }),
    format.money(5n, { currency: 'gold g', scale: 4 }),
    format.moment(1_769_900_645_123_999_999n),
  ];
  expect(written.map((text) => plain(text).replace('\u202f', ' '))).toEqual(texts);
});

it('loses no digit of any amount, at any scale', async () => {
  const format = new Formatter(['de']);
  const amounts = fc.bigInt(-U128_MAX * 256n, U128_MAX * 256n);
  const currencies = fc.constantFrom('EUR', 'JPY', 'points');
  await fc.assert(
    fc.property(amounts, fc.integer({ min: 0, max: 18 }), currencies, (minor, scale, currency) => {
      const [whole, decimals = ''] = format
        .money(minor, { currency, scale })
        .split(/\s/)[0]!
        .split(',');
      expect(decimals).toHaveLength(scale);
      expect(BigInt(whole!.replaceAll('.', '') + decimals)).toBe(minor);
    }),
  );
});

it('round-trips an id, as typed or as sent', async () => {
  await fc.assert(
    fc.property(fc.bigInt(0n, U128_MAX), (id) => {
      expect(decodeU128(u128Bytes(parseNumber(idText(id))))).toBe(id);
    }),
  );
});

it.each(['', '-1', '1.5', '1e3', '0x', `${U128_MAX + 1n}`])('refuses %j as an id', (text) => {
  expect(() => parseNumber(text)).toThrow(/not a whole number below 2\^128/);
});

it('writes a time to the nanosecond', () => {
  expect(exactTime(1_769_900_645_000_000_007n)).toBe('2026-01-31T23:04:05.000000007Z');
});
