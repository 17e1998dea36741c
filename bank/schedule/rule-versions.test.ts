import { expect, it } from 'vitest';
import { type DayRules, hasRulesV3, rulesOn, type V3Bookings } from './rule-versions.ts';

const NEVER = Number.POSITIVE_INFINITY;
const DATES = { rulesV2From: 100, rulesV3From: 200, rulesV4From: 300 };
const V2 = ['instalmentsMayRise', 'prepaymentsMove'];
const V3_FROM_MORNING = ['lateChargesReclaimed', 'rateCutNeverRaises'];
const V3 = [...V3_FROM_MORNING, 'lateChargesPaidLast', 'newTermsKeepPrepayments'];

const inForce = (rules: DayRules) =>
  new Set(Object.entries(rules).flatMap(([name, value]) => (value === true ? name : [])));

it.each<[string, number, V3Bookings, string[]]>([
  ['before version 2', 99, {}, []],
  ['on the day of the switch to version 2', 100, {}, ['instalmentsMayRise']],
  ['after the switch to version 2', 101, {}, V2],
  ['for an event that is backdated to before version 3', 199, { hasEvent: true }, V2],
  [
    'for terms backdated to before version 3',
    199,
    { hasTerms: true },
    [...V2, 'rateCutNeverRaises'],
  ],
  ['on the day of the switch to version 3, before it', 200, {}, [...V2, ...V3_FROM_MORNING]],
  ['on the day of the switch to version 3, after it', 200, { hasEvent: true }, [...V2, ...V3]],
  ['after the switch to version 3', 201, {}, [...V2, ...V3]],
  ['on the day of the switch to version 4', 300, {}, [...V2, ...V3, 'prepaymentsReclaimed']],
])('returns the rules %s', (_, day, bookings, names) => {
  expect(inForce(rulesOn(DATES, day, bookings))).toEqual(new Set(names));
});

it('keeps version 1 for an institution that has not switched', () => {
  const dates = { rulesV2From: NEVER, rulesV3From: NEVER, rulesV4From: NEVER };
  expect(inForce(rulesOn(dates, 2_932_896)).size).toBe(0);
  expect([hasRulesV3(dates), hasRulesV3(DATES)]).toEqual([false, true]);
});

it('stops interest accrual at the switches to versions 3 and 4', () => {
  expect([99, 199, 200, 300].map((day) => rulesOn(DATES, day).expiresOn)).toEqual([
    200,
    200,
    300,
    NEVER,
  ]);
});
