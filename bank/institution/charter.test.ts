import { expect, it } from 'vitest';
import { dateIn, formatDay, parseDay } from '../basics/dates.ts';
import { termsEntry, termsOf } from '../control-records/entries.ts';
import { parseRate } from '../interest/rate.ts';
import { parseCharter } from './charter.ts';

const TERMS = { product: 7, from: '2026-01-01', rate: '8.25%', dayCount: 'ACT/ACT' };
const FILE = {
  name: 'minibank-CNY',
  ledger: 10_001,
  scale: 2,
  timeZone: 'Asia/Shanghai',
  firstDay: '2026-01-01',
  terms: [TERMS],
};

it('reads a rate in millionths, and the control records store all of the terms', () => {
  const repayment = ['interest', 'principal', 'fees'];
  const [terms] = parseCharter({
    ...FILE,
    terms: [{ ...TERMS, rounding: 'nearest', repayment }],
  }).terms;
  expect(terms).toEqual({
    product: 7,
    from: 20_454,
    rate: 82_500,
    dayCount: 'ACT/ACT',
    rounding: 'nearest',
    repayment,
  });
  expect(termsOf(termsEntry(terms!))).toEqual(terms);
});

it('keeps a negative rate under a day count that earlier releases do not know', () => {
  const [terms] = parseCharter({ ...FILE, terms: [{ ...TERMS, rate: '-0.5%' }] }).terms;
  const entry = termsEntry(terms!);
  expect(termsOf(entry)).toEqual({ ...terms, rate: -5_000 });
  expect(entry.userData128).toBe(0x02_01_00_00_82_00000007_00001388n);
});

it.each([
  ['8,25%', 82_500],
  ['8,125 %', 81_250],
  ['8.25\u00a0%', 82_500],
  ['８.25％', 82_500],
  ['+1.5%', 15_000],
  ['\u22120.2%', -2_000],
  ['-0%', 0],
])('reads the rate %s', (text, rate) => {
  expect(parseRate('rate', text)).toBe(rate);
});

it.each([
  ['Act/360', 'ACT/360'],
  ['Actual/365 (Fixed)', 'ACT/365'],
  ['ACT/365F', 'ACT/365'],
  ['Actual/Actual ISDA', 'ACT/ACT'],
  ['30e/360', '30E/360'],
])('reads the day count %s', (dayCount, name) => {
  expect(parseCharter({ ...FILE, terms: [{ ...TERMS, dayCount }] }).terms[0]!.dayCount).toBe(name);
});

it('reads a day without hyphens', () => {
  expect(parseDay('day', '20260101')).toBe(20_454);
});

it.each([
  ['timeZone', { timeZone: 'Asia/Hangzhou' }],
  ['firstDay', { firstDay: '2026-02-30' }],
  ['ledger', { ledger: 0 }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '8.25' }] }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '8.25001%' }] }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '1,000%' }] }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '-1000.0001%' }] }],
  ['terms.0.dayCount', { terms: [{ ...TERMS, dayCount: '30/365' }] }],
  ['terms.0.dayCount', { terms: [{ ...TERMS, dayCount: 'ACT/365L' }] }],
  ['firstDay', { firstDay: '20260230' }],
  ['terms.0.from', { terms: [{ ...TERMS, from: '2025-12-31' }] }],
  ['terms.0.repayment', { terms: [{ ...TERMS, repayment: ['fees', 'fees', 'principal'] }] }],
  ['terms.1.from', { terms: [TERMS, TERMS] }],
])('names the field %s', (field, wrong) => {
  expect(() => parseCharter({ ...FILE, ...wrong })).toThrow(new RegExp(`^${field}: `));
});

it("uses the date in the institution's time zone", () => {
  const dates = ['Asia/Shanghai', 'UTC'].map((zone) =>
    formatDay(dateIn(zone, Date.parse('2026-01-01T16:00Z'))),
  );
  expect(dates).toEqual(['2026-01-02', '2026-01-01']);
});
