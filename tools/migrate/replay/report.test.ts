import { expect, test } from 'vitest';
import type { BookRow } from '../book/book.ts';
import { reportJson, reportText } from './report.ts';
import type { BookRun } from './run-book.ts';

const RUN: BookRun = {
  rows: 3,
  booked: 3,
  existed: 2,
  balancesExact: 3,
  balanceOffMax: 0n,
  wrong: null,
  gaps: 0,
  unanswered: 0,
  twice: [],
  perSecond: 40,
  failure: null,
  ok: true,
};

test('a whole run takes two lines', () => {
  expect(reportText(RUN)).toBe(
    '3 rows booked, 40/s; 2 of them were there before\n' +
      '3 balances equal to the record, none more than 0 minor units off',
  );
});

test('a run that ended early says what is booked, and what may be', () => {
  const run = { ...RUN, booked: 1, existed: 0, unanswered: 1, failure: new Error('interrupted') };
  expect(reportText(run)).toContain('1 of 3 rows booked, ');
  expect(reportText(run)).toContain(
    '\n1 more may be booked, because no answer came: run the same command',
  );
  expect(JSON.parse(reportJson({ ...run, ok: false }))).toMatchObject({
    rows: 3,
    booked: 1,
    existed: 0,
    unanswered: 1,
    ok: false,
  });
});

test('what is wrong in the ledger is named with its line, its customer and both balances', () => {
  const row = { line: 7, accountId: 9001 } as BookRow;
  const wrong = { row, balance: 70_000n, expected: 80_000n };
  const text = reportText({ ...RUN, wrong, gaps: 2, twice: [920002] });
  expect(text).toContain(
    'WRONG: after line 7 customer 9001 has 700.00 CZK, and by addition 800.00 CZK',
  );
  expect(text).toContain("record doesn't continue from what they had before the file: 2.");
  expect(text).toContain('by an earlier release: transactions 920002');
});
