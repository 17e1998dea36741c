import { describe, expect, it } from 'vitest';
import { comparableName, isNumberText } from '../../../proto/currency.ts';
import { ledgerProblem } from './ledger-definition.ts';

const EUR = { ledger: 978, currency: 'EUR', scale: 2 };

describe('a ledger’s definition', () => {
  it.each([
    EUR,
    { ledger: 1, currency: 'JPY', scale: 0 },
    { ledger: 0xffff_ffff, currency: 'pledged gold, 1/1000 oz', scale: 3 },
    { ledger: 7, currency: '积分', scale: 0 },
    { ledger: 8, currency: 'BTC', scale: 8 },
    { ledger: 9, currency: 'EUR-6', scale: 6 },
    { ledger: 10, currency: 'x'.repeat(32), scale: 18 },
  ])('may be $ledger $currency $scale', (definition) => {
    expect(ledgerProblem(definition)).toBeNull();
  });

  it.each([
    [{ ledger: 0 }, 'number: 0'],
    [{ ledger: 2 ** 32 }, 'number: 4294967296'],
    [{ ledger: 1.5 }, 'number: 1.5'],
    [{ currency: '' }, 'currency: '],
    [{ currency: 'x'.repeat(33) }, 'currency: '],
    [{ currency: 'E\nR' }, 'currency: '],
    [{ currency: ' EUR' }, 'currency: '],
    [{ currency: 'EUR ' }, 'currency: '],
    [{ currency: 'E\u200bUR' }, 'currency: '],
    [{ currency: 'Points', scale: 19 }, 'scale: 19'],
    [{ currency: 'Points', scale: -1 }, 'scale: -1'],
    [{ scale: 3 }, 'scale: 3, but EUR has 2 decimal places'],
    [{ currency: 'eur', scale: 3 }, 'scale: 3, but eur has 2 decimal places'],
  ])('may not be with %j', (change, problem) => {
    expect(ledgerProblem({ ...EUR, ...change })).toContain(problem);
  });
});

describe('a name', () => {
  it.each([
    ['EUR', 'eur'],
    ['caf\u00e9', 'cafe\u0301'],
    ['EUR', '\uff25\uff35\uff32'],
    ['EUR', '\u0415UR'],
    ['BTC', '\u0392\u03a4\u0421'],
    ['EUR', 'EUR\ufe0f'],
    ['old gold', 'old  gold'],
  ])('%s is the same as %s to people', (name, other) => {
    expect(comparableName(other)).toBe(comparableName(name));
  });

  it.each([
    ['EUR', 'EUR-6'],
    ['cafe', 'café'],
    ['积分', '积份'],
    ['рубль', 'рубли'],
  ])('%s is another one than %s', (name, other) => {
    expect(comparableName(other)).not.toBe(comparableName(name));
  });

  it('is a number if it has digits alone, in whichever script', () => {
    expect(['414', '\uff14\uff11\uff14', '\u0664', '\u3164'].every(isNumberText)).toBe(true);
    expect(['EUR', '4x', '1.5', '№ 7'].some(isNumberText)).toBe(false);
  });
});
