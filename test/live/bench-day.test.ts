import { expect, onTestFinished, test } from 'vitest';
import type { DayBenchReport } from '../../bench/day/run.ts';
import { run } from './support/command.ts';

const benchDay = (flags: string) => run(onTestFinished, ['bench', 'day', ...flags.split(' ')]);

test('bench day charges those who are due while customers book, and its books add up', async () => {
  const end = await benchDay(
    '--borrowers 1700 --due 0.07 --rate 300 --rounds 1 --seconds 1 --json',
  );
  expect(end.code, end.stderr + end.stdout).toBe(0);
  const report = JSON.parse(end.stdout) as DayBenchReport;
  expect(report).toMatchObject({
    ok: true,
    refused_or_failed: 0,
    charges: 119,
    cuts: 2,
    max_read_rate: 60_000,
    wrong: [],
  });
  expect(report.check!.accounts).toBeGreaterThanOrEqual(5 * 1_700);
  for (const { requests } of [report.alone, report.charging, report.cut, report.after_cut]) {
    expect(requests).toBeGreaterThan(0);
    expect(requests).toBeLessThan(report.requests);
  }
}, 120_000);

test('bench day refuses more due borrowers than its rounds can have', async () => {
  const end = await benchDay('--borrowers 1000 --due 0.5 --rounds 3');
  expect(end.code).toBe(2);
  expect(end.stderr).toContain('--due makes 500 borrowers due');
});
