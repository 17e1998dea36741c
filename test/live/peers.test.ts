import { chmodSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { PeersReport } from '../../bench/peers/report.ts';
import { postgresFolder } from '../../bench/peers/systems/postgres-cluster.ts';
import { VERSION } from '../../server/node/process/version.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { serversIn } from './support/processes.ts';

const BUDGET_MS = 180_000;
const SHORT = '--replicas 1 --turns 1 --seconds 1 --workloads callers --callers 100 --accounts 100';

// PostgreSQL takes part where it is installed, and TigerBeetle where TIGERBEETLE names its server.
test(
  'the installed peers run their rounds, and leave nothing behind',
  async () => {
    const folder = tempFolder(onTestFinished);
    chmodSync(folder, 0o711); // PostgreSQL may run as another user.
    const page = join(folder, 'peers.html');
    const { TIGERBEETLE } = process.env;
    const hasPostgres = postgresFolder() !== undefined;
    const { code, stdout, stderr } = await run(onTestFinished, [
      ...`bench peers ${SHORT} --rates 10 --units 4,1 --sqlite --json`.split(' '),
      `--data=${folder}`,
      `--report=${page}`,
      ...(TIGERBEETLE ? ['--tigerbeetle', TIGERBEETLE] : []),
      ...(hasPostgres ? ['--postgres'] : []),
    ]);
    expect(code, stderr).toBe(0);
    const { plan, contests } = JSON.parse(stdout) as PeersReport;
    expect(plan).toMatchObject({ crossings: 0.75, otherLayouts: [{ units: 1, crossings: 0 }] });
    expect(contests[1]!.systems.slice(1)).toEqual(contests[0]!.systems.slice(1));
    for (const { systems } of contests) {
      const { seal, threads, seconds } = systems[0]!.runs[0]!;
      expect(seal!.share).toBe(seconds / 600);
      for (const used of Object.values(threads!)) expect(used).toBeGreaterThan(0);
    }
    const { results } = contests[0]!;
    expect(results.map(({ system }) => system)).toEqual([
      'Evenkeel',
      ...(TIGERBEETLE ? ['TigerBeetle'] : []),
      ...(hasPostgres ? ['PostgreSQL, set-based', 'PostgreSQL, row by row'] : []),
      'SQLite',
    ]);
    for (const { system, answered, perTransfer } of results) {
      expect(answered.perSecond.median).toBeGreaterThan(0);
      expect(perTransfer.serverCpuUs > 0).toBe(system !== 'SQLite');
      expect(readFileSync(page, 'utf8')).toContain(`<td>${system}</td>`);
    }
    expect(readdirSync(folder)).toEqual(['peers.html']);
    expect(serversIn(folder)).toEqual([]);
  },
  BUDGET_MS,
);

test(
  'one caller, the open loops and an idle cluster are measured beside another checkout',
  async () => {
    const folder = tempFolder(onTestFinished);
    const page = join(folder, 'peers.html');
    const { code, stdout, stderr } = await run(onTestFinished, [
      ...'bench peers --replicas 1 --turns 1 --seconds 3 --workloads one --accounts 100'.split(' '),
      ...['--rates=100,2000', '--units=1', '--json', `--data=${folder}`, `--report=${page}`],
      `--checkout=${join(import.meta.dirname, '../..')}`,
    ]);
    expect(code, stderr).toBe(0);
    const { results, systems } = (JSON.parse(stdout) as PeersReport).contests[0]!;
    expect(results.map(({ system, workload, inFlight }) => [system, workload, inFlight])).toEqual([
      ['Evenkeel', 'one', 1],
      ['Other checkout, 1 unit', 'one', 1],
    ]);
    for (const { openLoops, idleCores, transfers, version } of systems) {
      expect(version).toBe(VERSION);
      expect(openLoops.map(({ perSecond }) => perSecond)).toEqual([100, 2_000]);
      expect(openLoops[0]!.serverCpuUs).toBeGreaterThan(0);
      expect(idleCores).not.toBeNull();
      expect(transfers).toBeGreaterThan(400);
    }
    expect(readFileSync(page, 'utf8')).toContain('<title>Other checkout, 1 unit, p50: ');
    expect(serversIn(folder)).toEqual([]);
  },
  BUDGET_MS,
);

test(
  'a peer that ends at its start is quoted, and its log outlives the data folder',
  async () => {
    const folder = tempFolder(onTestFinished);
    const program = join(folder, 'tigerbeetle');
    const script = `#!/bin/sh
case $1 in
  version) echo 'TigerBeetle version 0.17.8' ;;
  start) echo 'io_uring is not available' >&2; exit 1 ;;
esac
`;
    writeFileSync(program, script, { mode: 0o755 });
    const { code, stderr } = await run(onTestFinished, [
      ...`bench peers ${SHORT} --rates none`.split(' '),
      `--data=${folder}`,
      `--tigerbeetle=${program}`,
    ]);
    expect(code).not.toBe(0);
    expect(stderr).toContain('io_uring is not available');
    const log = /the whole log is (.+)/.exec(stderr)![1]!;
    expect(readFileSync(log, 'utf8')).toContain('io_uring is not available');
    rmSync(log);
    rmdirSync(dirname(log));
    expect(readdirSync(folder)).toEqual(['tigerbeetle']);
  },
  BUDGET_MS,
);

test.for([
  ['--report', '.', 'is a folder'],
  ['--report', 'new/', 'is a folder'],
  ['--report', 'plain/peers.html', "can't write into"],
  ['--data', 'plain', "can't write into"],
] as const)('%s %s is refused before anything runs', async ([flag, path, why]) => {
  const folder = tempFolder(onTestFinished);
  writeFileSync(join(folder, 'plain'), '');
  const { code, stdout, stderr } = await run(onTestFinished, [
    ...`bench peers ${SHORT}`.split(' '),
    `${flag}=${join(folder, path)}`,
  ]);
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  expect(stderr).toContain(`${flag}: `);
  expect(stderr).toContain(why);
});

test(
  'the rounds end before the disk is full, and are reported',
  async () => {
    const folder = tempFolder(onTestFinished);
    // Only the bench sees a disk that loses 2 of 8 GiB with each look.
    const filling = `import fs from 'node:fs'; let gib = 10;
    if (process.argv.includes('peers')) { const real = fs.statfsSync;
      fs.statfsSync = (path) => ({ ...real(path), bsize: 2 ** 30, get bavail() { return gib -= 2; } }); }`;
    const { code, stdout, stderr } = await run(
      onTestFinished,
      `bench peers ${SHORT} --turns 5 --rates none --sqlite --json --data=${folder}`.split(' '),
      { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(filling)}` },
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining('only 2 of 5 rounds')]);
    const { plan, contests } = JSON.parse(stdout) as PeersReport;
    expect([plan.turns, ...contests[0]!.systems.map(({ runs }) => runs.length)]).toEqual([2, 2, 2]);
  },
  BUDGET_MS,
);
