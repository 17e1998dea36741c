import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseTimestamp, timeText } from './time.ts';

const DAY_NS = 86_400_000_000_000n;
const ns = (text: string) => BigInt(Date.parse(text)) * 1_000_000n;

describe('a time', () => {
  it.each([
    ['2020-02-15', ns('2020-02-15T00:00:00Z')],
    ['20200215', ns('2020-02-15T00:00:00Z')],
    ['1970-01-02', DAY_NS],
    ['1970-01-01T00:00:00.000000042Z', 42n],
    ['2026-01-31T12:00Z', ns('2026-01-31T12:00:00Z')],
    ['2026-01-31T20:00:00+08:00', ns('2026-01-31T12:00:00Z')],
    ['2026-01-31T20:00+0800', ns('2026-01-31T12:00:00Z')],
    ['2026-01-31T20:00+08', ns('2026-01-31T12:00:00Z')],
    ['2026-01-31T08:30:00-03:30', ns('2026-01-31T12:00:00Z')],
    ['1581768000000000042', ns('2020-02-15T12:00:00Z') + 42n],
  ])('typed as %s is read', (text, time) => expect(parseTimestamp('--at', text)).toBe(time));

  it.each([
    ['2026-01-31', '2026-02-01T00:00:00Z'],
    ['20260131', '2026-02-01T00:00:00Z'],
    ['2026-01-31T23:59Z', '2026-02-01T00:00:00Z'],
    ['2026-01-31T23:59:59Z', '2026-02-01T00:00:00Z'],
    ['2026-01-31T23:59:59.9Z', '2026-02-01T00:00:00Z'],
    ['2026-02-01T07:59+08:00', '2026-02-01T00:00:00Z'],
  ])('that ends with %s includes all of it', (text, next) => {
    expect(parseTimestamp('--to', text, 'end')).toBe(ns(next) - 1n);
  });

  it('is printed as it can be typed', async () => {
    const times = fc.bigInt({ min: 1n, max: 2n ** 63n - 1n });
    await fc.assert(
      fc.property(times, (time) => {
        expect(parseTimestamp('--at', timeText(time), 'end')).toBe(time);
      }),
    );
  });

  it.each([
    '',
    '0',
    '42',
    '-5',
    'yesterday',
    '20201331',
    '2026-13-01',
    '2026-02-31',
    '2026-02-29T12:00:00Z',
    '2026-01-01T24:00Z',
    '2026-01-01T00:00:00',
    '2026-01-01T00:00:00+15:00',
    '2026-01-01T00:00:00+08:60',
    '2026-01-01+08:00',
    '2026-01-01T00:00:00.0000000001Z',
  ])('is not %j, and the error shows the expected form', (text) => {
    expect(() => parseTimestamp('--at', text)).toThrow(
      /^--at: '.*' is not a time: write a day such as/,
    );
  });

  it.each([
    ['1766454000', 'as seconds since 1970 it would be 2025-12-23T01:40:00Z'],
    ['1766454000123', 'as milliseconds since 1970 it would be 2025-12-23T01:40:00Z'],
    ['1766454000123456', 'as microseconds since 1970 it would be 2025-12-23T01:40:00Z'],
  ])('%s is refused with what it was most likely meant to be', (text, hint) => {
    expect(() => parseTimestamp('--to', text)).toThrow(hint);
  });

  it.each(['1969-12-31', `${2n ** 63n}`])('%s is outside of what a ledger can hold', (text) => {
    expect(() => parseTimestamp('--at', text)).toThrow('is not between 1970 and 2262');
  });
});
