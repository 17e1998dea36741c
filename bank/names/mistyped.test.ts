import { expect, it } from 'vitest';
import { assertNoMistypedIban } from './mistyped.ts';
import { parseName } from './name.ts';

const claim = (text: string) => () => assertNoMistypedIban('name', text, parseName('name', text));

it.each([
  'DEO2 1203 0000 0000 2020 51',
  'deo2120300000000202051',
  'DEOZ120300000000202051',
  'DEO212O3OOOOOOOO2O2O51',
  'ED02120300000000202051',
  'D0E2120300000000202051',
  'N09386011117947',
  'G882WEST12345698765432',
  'DW02 1203 0000 0000 2020 51',
  'E02 1203 0000 0000 2020 51',
  'DDE02 1203 0000 0000 2020 51',
  'IBAN 1203 0000 0000 2020 51',
  'IBANDE02120300000000202051',
])('refuses %s', (text) => {
  expect(claim(text)).toThrow('name: this looks like an IBAN');
});

it('accepts IBANs, and every account number of a series that is as long as one', () => {
  expect(claim('IBAN DE02 1203 0000 0000 2020 51')).not.toThrow();
  for (let i = 1_000; i < 1_300; i += 1) {
    for (const series of [
      'AC00000000000000',
      'DEP000000000000000',
      '6222 0202 0011 ',
      '515600000000000',
    ])
      expect(claim(`${series}${i}`)).not.toThrow();
  }
});
