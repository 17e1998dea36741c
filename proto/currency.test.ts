import { expect, it } from 'vitest';
import { currencyCodeOf, currencyOf } from './currency.ts';

it.each([
  ['EUR', 2, undefined, 'EUR'],
  ['EUR-4', 4, undefined, 'EUR'],
  ['minibank-CNY', 2, undefined, 'CNY'],
  ['minibank', 2, 'CNY', 'CNY'],
  ['minibank-CNY', 0, undefined, null],
  ['EUR-7001', 2, undefined, null],
  ['minibank', 2, '', null],
  ['PTS', 0, undefined, null],
])('%s at scale %i with the code %s is in %s', (currency, scale, currencyCode, code) => {
  expect(currencyCodeOf({ currency, scale, currencyCode })).toBe(code);
  expect(currencyOf({ currency, scale, currencyCode })).toBe(code ?? currency);
});
