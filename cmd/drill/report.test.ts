import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { serverCrash } from '../../sim/drills/server-crash.ts';
import { criteriaOf } from '../../sim/report/report.ts';
import { saveRun } from '../../sim/report/saved.ts';
import { expectSameMetrics } from '../../sim/report/testing/same-metrics.ts';
import { runPlan } from '../../sim/run/run-plan.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { drillPlan } from './plan-flags.ts';
import { register } from './report.ts';

describe('drill report', () => {
  let folder = '';
  const lines: string[] = [];
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'evenkeel-report-'));
    lines.length = 0;
    vi.spyOn(console, 'log').mockImplementation((line: string) => lines.push(line));
  });
  afterEach(() => {
    vi.restoreAllMocks();
    rmSync(folder, { recursive: true });
    process.exitCode = undefined;
  });

  const run = (...args: string[]) => {
    const drill = new Command();
    register(drill);
    drill.parse(['report', ...args], { from: 'user' });
  };
  const fileWith = (name: string, text: string) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };

  it('turns a saved run into a page with the metrics of its JSON line', () => {
    const whole = drillPlan(serverCrash, { seed: '3', rate: '200', duration: '2s', units: '2' });
    const plan = { ...whole, load: { ...whole.load, accounts: 200 } };
    const record = criteriaOf(plan, 'drill run server-crash');
    const file = fileWith('run.json', saveRun(runPlan(plan), record));
    run(file, '--json');
    const json = JSON.parse(lines[0]!);
    expect(json).toMatchObject({ drill: 'server-crash', seed: 3, ok: json.verdict === 'pass' });
    expect(json.acknowledged).toBeGreaterThan(200);
    expectSameMetrics(readFileSync(join(folder, 'run.html'), 'utf8'), json);
    expect(process.exitCode).toBe(json.verdict === 'pass' ? undefined : 1);
  });

  it.each<[string, (no: string) => string[], RegExp]>([
    ['a file that is not there', () => ['no.json'], /no\.json cannot be read/],
    ['a file that is no record', (no) => [no], /no\.json: this is not a saved run: format/],
    ['one page for two records', (no) => [no, no, '--output', 'x.html'], /give one record/],
    ['a page in no folder', (no) => [no, '--output', join(no, 'x')], /cannot be written/],
    ['a page in place of its record', (no) => [no, '--output', no], /is a record itself/],
  ])('refuses %s', (_, args, message) => {
    const no = fileWith('no.json', '{}');
    expect(() => run(...args(no))).toThrow(MisuseError);
    expect(() => run(...args(no))).toThrow(message);
    expect(readFileSync(no, 'utf8')).toBe('{}');
  });
});
