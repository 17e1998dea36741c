import { describe, expect, test } from 'vitest';
import { spelledDay, spelledWhole } from './spelling.ts';

describe('a whole number', () => {
  test.each([
    ['90000', '90000'],
    ['+90000', '90000'],
    ['90000.00', '90000'],
    ['90000,0', '90000'],
    ['1 234 567', '1234567'],
    ['90\u00a0000', '90000'],
    ["90'000", '90000'],
    ['1,234,567', '1234567'],
    ['1.234.567', '1234567'],
    ['90,000.00', '90000'],
    ['90.000,00', '90000'],
    ['9.00000E+05', '900000'],
    ['9,20001E+05', '920001'],
    ['−310', '-310'],
    ['310-', '-310'],
    ['(310)', '-310'],
    ['９００００', '90000'],
  ])('%j is %s', (text, plain) => expect(spelledWhole(text)).toEqual({ plain }));

  test.each(['90,000', '90.000', '-1.234', '9.2E+05', '1E+05', '1.66153499473114E+23'])(
    '%j is refused with the reason',
    (text) => expect(spelledWhole(text)).toEqual({ why: expect.stringMatching(/: /) }),
  );

  test.each([
    '',
    '12.5',
    '9.25E+01',
    '1,23,456',
    '1.234.56',
    '1.234.00',
    '12 34',
    '$5',
    '0x10',
    'NaN',
  ])('%j is not one', (text) => expect(spelledWhole(text)).toEqual({ why: '' }));
});

describe('a day', () => {
  test.each([
    '2026-01-05',
    '2026/1/5',
    '20260105',
    '2026-01-05 00:00:00',
    '2026-01-05T00:00:00.000Z',
    '05.01.2026',
    '5. 1. 2026',
    '5 January 2026',
    '05-Jan-2026',
  ])('%j is 5 January', (text) => expect(spelledDay(text)).toEqual({ plain: '2026-01-05' }));

  test('with an ambiguous separator is read if only one order makes a valid date', () => {
    expect(spelledDay('31/1/2026')).toEqual({ plain: '2026-01-31' });
    expect(spelledDay('1/31/2026')).toEqual({ plain: '2026-01-31' });
    expect(spelledDay('2/2/2026')).toEqual({ plain: '2026-02-02' });
  });

  test.each(['01/05/2026', '1-5-2026', '46027'])('%j is refused with the reason', (text) =>
    expect(spelledDay(text)).toEqual({ why: expect.stringMatching(/: /) }),
  );

  test.each(['', '260105', '202615', '05.01.26', '2026-01-05 09:30', '5 Janvember', 'today'])(
    '%j is not one',
    (text) => expect(spelledDay(text)).toEqual({ why: '' }),
  );
});
