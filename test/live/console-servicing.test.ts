import { expect, test } from 'vitest';
import { changeLoan, draw, openInstalmentLoan, waive } from '../../bank/index.ts';
import { id } from '../../client/index.ts';
import { freePorts } from '../../live/cluster/free-ports.ts';
import { FIRST, startBanks, TERMS } from '../bank-setup.ts';
import {
  barriersOf,
  openPage,
  POLLING,
  rowsOf,
  startBrowser,
  WITHOUT_BROWSER,
} from './support/browser.ts';
import { forFile } from './support/defer.ts';

const defer = forFile();
const port = (await freePorts(1))[0]!;
const { newBank } = await startBanks({ consolePorts: [port] });

test("lists a loan's changes with their reasons", async ({ skip }) => {
  skip(WITHOUT_BROWSER !== null, WITHOUT_BROWSER ?? '');
  const terms = { ...TERMS, rate: '9%', penaltyRate: '5%', lateFee: '15.00', lateFeeDays: 3 };
  const bank = await newBank([terms], { name: 'minibank', currency: 'EUR' });
  const { institution } = bank;
  const { loan } = await openInstalmentLoan(institution, {
    ...{ party: 7n, number: 1, product: 1, principal: 3_000_00n },
    ...{ count: 6, every: 1, step: 'months', firstDue: FIRST + 14 },
  });
  await draw(loan, { id: id(), amount: 3_000_00n });
  await bank.pay(loan.account('current'), institution.own('cash'), 2_400_00n);
  await bank.liveThrough(19);
  await changeLoan(loan, { id: 101n, holiday: 1, note: { text: 'Parental leave' } });
  await bank.liveThrough(83);
  await waive(loan, { id: 102n, debt: 'fees', amount: 15_00n, note: { text: 'First time late' } });
  const note = { text: 'Income < 1,200 & falling' };
  await changeLoan(loan, { id: 103n, arrears: 'capitalise', count: 8, rate: 60_000, note });

  const address = `http://127.0.0.1:${port}/#/loan/${institution.ledger.number}/7/1`;
  const page = await openPage(await startBrowser(defer), address);
  await expect
    .poll(async () => (await rowsOf(page, 'Changes')).map((row) => row.join(' | ')), POLLING)
    .toEqual([
      expect.stringMatching(/^2024-03-25.*103.*6%, arrears added.*Income < 1,200 & falling/),
      expect.stringMatching(/^2024-03-25.*102.*fees waived.*First time late.*15\.00/),
      expect.stringMatching(/^2024-01-21.*101.*a holiday of 1 instalment.*Parental leave/),
    ]);
  expect(await barriersOf(page)).toEqual([]);
});
