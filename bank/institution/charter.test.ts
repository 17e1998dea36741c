import { expect, it } from 'vitest';
import { dateIn, formatDay } from '../basics/dates.ts';
import { termsEntry, termsOf } from '../diary/entries.ts';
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

it('reads a rate in millionths, and the diary keeps all of the terms', () => {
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

it.each([
  ['timeZone', { timeZone: 'Asia/Hangzhou' }],
  ['firstDay', { firstDay: '2026-02-30' }],
  ['ledger', { ledger: 0 }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '8.25' }] }],
  ['terms.0.rate', { terms: [{ ...TERMS, rate: '8.25001%' }] }],
  ['terms.0.from', { terms: [{ ...TERMS, from: '2025-12-31' }] }],
  ['terms.0.repayment', { terms: [{ ...TERMS, repayment: ['fees', 'fees', 'principal'] }] }],
  ['terms.1.from', { terms: [TERMS, TERMS] }],
])('names the field %s', (field, wrong) => {
  expect(() => parseCharter({ ...FILE, ...wrong })).toThrow(new RegExp(`^${field}: `));
});

it("goes by the date in the institution's time zone", () => {
  const dates = ['Asia/Shanghai', 'UTC'].map((zone) =>
    formatDay(dateIn(zone, Date.parse('2026-01-01T16:00Z'))),
  );
  expect(dates).toEqual(['2026-01-02', '2026-01-01']);
});
