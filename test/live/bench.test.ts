import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { DayBenchReport } from '../../bench/day/run.ts';
import type { LoansBenchReport } from '../../bench/loans/run.ts';
import type { BenchReport } from '../../bench/transfers.ts';
import type { VersusReport } from '../../bench/versus.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { CHECKOUT } from './support/releases.ts';

const bench = (words: string) => run(onTestFinished, ['bench', ...words.split(' ')]);
const keptLog = ({ stderr }: Command) =>
  readFileSync(/the whole log is (\S+)/.exec(stderr)![1]!, 'utf8');
const benchDay = (flags: string) => bench(`day ${flags}`);

test('bench measures latency at the requested rate, also without coalescing', async () => {
  const end = await bench('--zones 1 --accounts 100 --seconds 1 --rate 500 --no-bundles --json');
  expect(end.code, end.stderr + end.stdout).toBe(0);
  const report = JSON.parse(end.stdout) as BenchReport;
  expect(report).toMatchObject({ bundles: false, latency_at_per_second: 500 });
  expect(report.latency_ms.p50).toBeGreaterThan(0);
}, 60_000);

test('bench refuses a rate that the servers have not reached', async () => {
  const end = await bench('--zones 1 --accounts 100 --seconds 1 --rate 1000000 --no-bundles');
  expect([end.code, end.stdout]).toEqual([2, '']);
  expect(end.stderr).toContain("so latency can't be measured at 1000000 a second");
}, 60_000);

test('bench says that options before a subcommand have no effect', async () => {
  const end = await bench('--no-bundles peers --turns 0');
  expect(end.stderr).toContain("options before 'peers' have no effect: --no-bundles");
});

test('bench versus compares with another checkout, and refuses a folder that is none', async () => {
  const sizes = '--no-bundles --accounts 100 --rounds 2 --seconds 1';
  const end = await bench(`versus --checkout ${CHECKOUT} ${sizes} --json`);
  expect(end.code, end.stderr + end.stdout).toBe(0);
  const { ratio, rate_ratio, settled_ratio } = JSON.parse(end.stdout) as VersusReport;
  for (const { mean } of [ratio, rate_ratio, settled_ratio]) expect(mean).toBeGreaterThan(0);
  const refused = await bench(`versus --checkout ${tempFolder(onTestFinished)}`);
  expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining('no cmd/main.ts')]);
}, 120_000);

function killServerOf(running: Command): void {
  const { pid } = running.members().find(({ command }) => command.includes('--supervised'))!;
  process.kill(pid, 'SIGKILL');
}

test('a bench whose server is killed has no result, and keeps the log', async () => {
  const args = 'bench --zones 1 --accounts 100 --seconds 60'.split(' ');
  const running = new Command(onTestFinished, args, { TMPDIR: tempFolder(onTestFinished) });
  await running.says('stderr', /accounts/, 60_000);
  killServerOf(running);
  expect([(await running.ended).code, running.stdout]).toEqual([1, '']);
  expect(running.stderr).toContain("server_exited: Evenkeel's server 1 was ended by SIGKILL");
  expect(keptLog(running)).toContain('listening');
}, 120_000);

test('bench failover keeps the log of a server that it has not killed itself', async () => {
  const args = 'bench failover --kinds isolate --rounds 50 --rate 50 --seed 1'.split(' ');
  const running = new Command(onTestFinished, args, { TMPDIR: tempFolder(onTestFinished) });
  await running.says('stderr', /gaps/, 60_000);
  killServerOf(running);
  expect([(await running.ended).code, running.stdout]).toEqual([1, '']);
  expect(running.stderr).toMatch(/server_exited: Evenkeel's server \d was ended by SIGKILL/);
  expect(keptLog(running)).toContain('listening');
}, 120_000);

test("a comparison says why a peer's server has ended", async () => {
  const other = tempFolder(onTestFinished);
  mkdirSync(join(other, 'cmd'));
  writeFileSync(
    join(other, 'cmd/main.ts'),
    "console.error('the disk is on fire'); process.exit(3);",
  );
  const args = `bench versus --checkout ${other} --accounts 100`.split(' ');
  const running = new Command(onTestFinished, args, { TMPDIR: other });
  expect((await running.ended).code).toBe(1);
  expect(running.stderr).toMatch(/server_exited: .* exited with code 3.*the disk is on fire/s);
  expect(keptLog(running)).toContain('on fire');
}, 120_000);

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

test('bench loans collects all that is due, also in arrears, and reads an old loan', async () => {
  const end = await bench('loans --loans 550 --months 14 --units 1 --json');
  expect(end.code, end.stderr + end.stdout).toBe(0);
  const report = JSON.parse(end.stdout) as LoansBenchReport;
  expect(report).toMatchObject({ ok: true, loans: 560, months: 14, wrong: [] });
  for (const { ratio } of [report.fresh_read, report.kept_read]) expect(ratio).toBeGreaterThan(0);
  expect(report.day.ratio).toBeTypeOf('number');
}, 180_000);

const FEW = '--units 1 --accounts 100';
const ONCE = '--rounds 1 --seconds 1';

/**
 * Each preset at its smallest size, with the keys of its JSON. Plain `bench`, `day` and `loans` run above,
 * and `peers` and `failover` in files of their own. `access`, `calibrate` and `overload` are left out,
 * because their fixed phases take about a minute each.
 */
const PRESETS: Readonly<Record<string, string>> = {
  'audit --accounts 100 --rounds 1':
    'events_per_second bytes_per_account full_seal_ms small_seal_ms longest_pause_ms',
  [`backup ${FEW} ${ONCE} --transfers 1 --rate 20`]:
    'ok whole added alone_ms beside_backup_ms p99_ratios restore_seconds acknowledged acknowledged_lost wrong',
  [`catch-up ${FEW} --transfers 1 --rate 20`]:
    'transfers units log_keep_mib copied_units seconds seconds_until_ready load_per_second latency_ms',
  'disbursements --units 3 --rate 10 --seconds 3':
    'units per_second seconds disbursed partial acknowledged_lost wrong lost_zone latency_ms',
  [`export ${FEW} --transfers 1`]:
    'transfers accounts export server_mib_more verify statement_export statement_verify bundle_mb',
  [`feed FOLDER ${FEW} ${ONCE} --rate 1000`]:
    'feed_name alone beside_stalled_target catching_up following',
  [`growth ${FEW} --transfers 100000 --turns 1 --seconds 1`]:
    'transfers fill_seconds books_bytes_per_transfer empty grown rate_ratios',
  [`growth ${FEW} --transfers 100000 --turns 1 --seconds 1 --checkout ${CHECKOUT}`]:
    'transfers fill_seconds books_bytes_per_transfer other grown rate_ratios',
  'institutions --institutions 2':
    'institutions loans open_ms close_one_seconds rows_compared close_all_seconds work_all_seconds check_all_seconds wrong ok',
  'machine --accounts 100 --batches 4 --grow-to 1024':
    'plain_per_second mixed_per_second garbage_bytes_per_transfer bytes_per_account longest_pause_ms fold_us_per_transfer',
  'rooms --units 1 --rate 20 --seconds 1':
    'ok units perSecond servers acknowledged failed pauseMs phases timeline stays wrong',
  [`shares ${FEW} ${ONCE} --batch 10 --rate 1000`]:
    'batch granted_per_second lookups transfers greedy_alone_per_second greedy_beside_per_second',
  [`years ${FEW} --windows 2 --transfers 1000`]: 'transfers accounts windows first_transfer',
};

test.for(Object.entries(PRESETS))(
  'bench %s prints its JSON keys',
  { timeout: 180_000 },
  async ([words, keys]) => {
    const end = await bench(`${words.replace('FOLDER', tempFolder(onTestFinished))} --json`);
    expect(end.code, end.stderr + end.stdout).toBe(0);
    expect(Object.keys(JSON.parse(end.stdout)).sort()).toEqual(keys.split(' ').sort());
    // JSON writes null for NaN, such as a ratio of phases without requests.
    expect(end.stdout).not.toContain('null');
  },
);
