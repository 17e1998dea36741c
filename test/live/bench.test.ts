import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { DayBenchReport } from '../../bench/day/run.ts';
import type { BenchReport } from '../../bench/transfers.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const bench = (words: string) => run(onTestFinished, ['bench', ...words.split(' ')]);
const benchDay = (flags: string) => bench(`day ${flags}`);

test('bench measures latency at the rate that is asked for, also without bundles', async () => {
  const end = await bench('--zones 1 --seconds 1 --rate 500 --no-bundles --json');
  expect(end.code, end.stderr + end.stdout).toBe(0);
  const report = JSON.parse(end.stdout) as BenchReport;
  expect(report).toMatchObject({ bundles: false, latency_at_per_second: 500 });
  expect(report.latency_ms.p50).toBeGreaterThan(0);
}, 60_000);

test('bench refuses a rate that the servers have not reached', async () => {
  const end = await bench('--zones 1 --seconds 1 --rate 1000000 --no-bundles');
  expect([end.code, end.stdout]).toEqual([2, '']);
  expect(end.stderr).toContain('so 1000000 have no latency');
}, 60_000);

test('bench says that options before a subcommand have no effect', async () => {
  const end = await bench('--no-bundles peers --turns 0');
  expect(end.stderr).toContain("options before 'peers' have no effect: --no-bundles");
});

test('bench peers ends on a signal while a TigerBeetle hangs', async () => {
  const program = join(tempFolder(onTestFinished), 'tigerbeetle');
  writeFileSync(program, '#!/bin/sh\nkill $PPID\nexec sleep 600\n', { mode: 0o755 });
  const end = await bench(`peers --tigerbeetle ${program}`);
  expect([end.code, end.stdout]).toEqual([143, '']);
});

test('bench peers refuses a TigerBeetle that is too old', async () => {
  const program = join(tempFolder(onTestFinished), 'tigerbeetle');
  writeFileSync(program, '#!/bin/sh\necho TigerBeetle version 0.9.12+abc\n', { mode: 0o755 });
  const end = await bench(`peers --tigerbeetle ${program}`);
  expect(end.code).toBe(2);
  expect(end.stderr).toContain('is TigerBeetle 0.9.12: take 0.17.5 or a later one');
});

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
