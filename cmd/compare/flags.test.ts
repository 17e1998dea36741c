import { expect, test } from 'vitest';
import { parseEncoding } from '../../tools/migrate/csv/encodings.ts';
import {
  checkColumns,
  parseAccounts,
  parseDayEnds,
  parseDayFlag,
  parseTolerance,
} from './flags.ts';

test.each([
  ['24:00', 24],
  ['00:00', 24],
  ['18:30', 18.5],
  ['2:00+1', 26],
])('a day that ends at %s has %d hours behind its midnight', (dayEnds, hours) => {
  expect(parseDayEnds({ timeZone: 'UTC', dayEnds }).endOf(0) + 1n).toBe(BigInt(hours * 3.6e12));
});

test('ranges of accounts include their ends', () => {
  const numbers = [9n, 10n, 19n, 20n, 32n];
  expect(numbers.filter(parseAccounts('10-19, 0x20'))).toEqual([10n, 19n, 32n]);
});

test.each<[string, () => unknown]>([
  ['--day-ends', () => parseDayEnds({ timeZone: 'UTC', dayEnds: '25:00' })],
  ['--day-ends', () => parseDayEnds({ timeZone: 'UTC', dayEnds: '6pm' })],
  ['--time-zone', () => parseDayEnds({ timeZone: 'Prague', dayEnds: '24:00' })],
  ['--time-zone', () => parseDayEnds({ timeZone: 'BST', dayEnds: '24:00' })],
  ['--time-zone', () => parseDayEnds({ timeZone: 'cst', dayEnds: '24:00' })],
  ['--accounts', () => parseAccounts('19-10')],
  ['--accounts', () => parseAccounts('10-')],
  ['--tolerance', () => parseTolerance('-1', { number: 978, currency: 'EUR', scale: 2 })],
  ['--day', () => parseDayFlag('2026-02-30', 0)],
])('a wrong %s is named', (option, parse) => {
  expect(parse).toThrow(new RegExp(`^${option}[ :]`));
});

test('--encoding takes the names that people know, and says what to do with others', () => {
  expect(['GBK', 'cp936', 'cp1250', 'SJIS'].map(parseEncoding)).toEqual([
    'gbk',
    'gbk',
    'windows-1250',
    'shift_jis',
  ]);
  expect(() => parseEncoding('ebcdic')).toThrow(/got 'ebcdic': convert/);
});

test('debits and credits need two columns', () => {
  expect(() => checkColumns({ debitColumn: 'a' })).toThrow('give both');
  expect(() => checkColumns({ debitColumn: 'a', creditColumn: 'A' })).toThrow('the same column');
});
