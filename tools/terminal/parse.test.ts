import { describe, expect, it, vi } from 'vitest';
import { MisuseError } from './exit.ts';
import { parseAmount, parseDuration, parseId, parseLedger, parseShare } from './parse.ts';

const EUR = { number: 978, currency: 'EUR', scale: 2 };
const POINTS = { number: 7, currency: 'Points', scale: 0 };
const FAKE = { number: 8, currency: '978', scale: 1 };

describe('an id', () => {
  it('must be complete: one that a spreadsheet has rounded is refused with that reason', () => {
    expect(parseId('id', '4774183164085141504')).toBe(0x4241_4e4b_03f2_0000n);
    expect(() => parseId('id', '4.77418E+18')).toThrow('a spreadsheet has rounded it');
  });
});

describe('a ledger', () => {
  it('is found by its number, or by its name in any case', () => {
    expect(parseLedger([EUR, POINTS], '978')).toBe(EUR);
    expect(parseLedger([EUR, POINTS], 'eur')).toBe(EUR);
    expect(parseLedger([EUR, POINTS], 'POINTS')).toBe(POINTS);
    expect(parseLedger([FAKE, EUR], '978')).toBe(EUR);
  });

  it('is never found by a name that is a number', () => {
    expect(() => parseLedger([{ ...POINTS, currency: '414' }, EUR], '414')).toThrow(
      'there is no ledger 414; known are 7 (414), 978 (EUR)',
    );
  });

  it("is the one with the currency's ISO number, if several are named by its code", () => {
    expect(parseLedger([{ ...EUR, number: 11 }, EUR, { ...EUR, number: 1_978 }], 'eur')).toBe(EUR);
  });

  it('is found by its currency if that is unique, and other matches are never ignored silently', () => {
    const warned = vi.spyOn(console, 'error').mockImplementation(() => {});
    const bank = { number: 7_001, currency: 'minibank', scale: 2, currencyCode: 'EUR' };
    const other = { number: 7_002, currency: 'maxibank-EUR', scale: 2 };
    expect(parseLedger([POINTS, bank], 'eur')).toBe(bank);
    expect(() => parseLedger([bank, other], 'EUR')).toThrow(
      "'EUR' may be any of 7001 (minibank), 7002 (maxibank-EUR): give the number",
    );
    for (const text of ['978', 'minibank', 'EUR', 'EUR']) parseLedger([EUR, bank, other], text);
    expect(warned.mock.calls).toEqual([
      [expect.stringContaining('only ledger 978, and not 7001 (minibank), 7002 (maxibank-EUR)')],
    ]);
    warned.mockRestore();
  });

  it('is refused if it is unknown, or if several have that name', () => {
    expect(() => parseLedger([EUR, POINTS], '5')).toThrow(
      'there is no ledger 5; known are 978 (EUR), 7 (Points)',
    );
    const twice = [POINTS, { ...POINTS, number: 9 }];
    expect(() => parseLedger(twice, 'Points')).toThrow(
      "'Points' may be any of 7 (Points), 9 (Points): give the number",
    );
  });
});

describe('an amount', () => {
  it('is taken in the form of its ledger', () => {
    expect(parseAmount('1,234.5 EUR', EUR)).toBe(123_450n);
    expect(parseAmount('12 Points', POINTS)).toBe(12n);
    const gold = { number: 1, currency: 'gold, 1/1000 oz', scale: 3 };
    expect(parseAmount('0.5 gold, 1/1000 oz', gold)).toBe(500n);
  });

  it('is refused below 0, above what the ledger can hold, and in another form', () => {
    expect(() => parseAmount('-1', EUR)).toThrow('amount: -1 must not be negative');
    expect(() => parseAmount(`${2n ** 128n}`, POINTS)).toThrow('is over 2^128-1');
    expect(() => parseAmount('1.5', POINTS)).toThrow('no decimals');
    expect(() => parseAmount('1 Points', EUR)).toThrow('the currency EUR');
  });
});

describe('a duration', () => {
  it.each([
    ['500ms', 500],
    ['60s', 60_000],
    ['1.5s', 1_500],
    ['5m', 300_000],
    ['5min', 300_000],
    ['24h', 86_400_000],
  ])('%s', (text, ms) => expect(parseDuration('--duration', text)).toBe(ms));

  it.each(['', '0s', '5', '5 s', '-1s', '0.1ms', '1d'])('refuses %j', (text) => {
    expect(() => parseDuration('--duration', text)).toThrow(MisuseError);
  });
});

describe('a share', () => {
  it('is a number from 0 to 1', () => {
    expect(['0', '0.25', '1'].map((text) => parseShare('--hot', text))).toEqual([0, 0.25, 1]);
  });

  it.each(['', ' ', '1.5', 'half'])("is not '%s'", (text) => {
    expect(() => parseShare('--hot', text)).toThrow(MisuseError);
  });
});
