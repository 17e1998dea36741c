import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { serversIn } from './support/processes.ts';

/** A busy machine takes minutes to start the servers and warm them up. */
const BUDGET_MS = 360_000;
/** How fast they are depends on the machine; all else must hold on any. */
const TIMED = ['availability', 'answered within 2 s', 'recovery time'];

test(
  'a drill runs on real processes, loses nothing, and gives one line and a page',
  async () => {
    const dataDir = tempFolder(onTestFinished);
    const page = join(dataDir, 'page.html');
    const flags = ['--duration', '8s', '--rate', '200', '--json', '--report', page];
    const args = ['drill', 'live', 'server-crash', '--keep', join(dataDir, 'servers'), ...flags];
    // Leaders go home only to servers that have not stalled lately.
    const env = { EVENKEEL_CONSENSUS_STALL_MS: String(TOLERANT.stallMs) };
    const { code, stdout, stderr } = await run(onTestFinished, args, env);
    expect(stdout.trimEnd().split('\n'), stderr).toHaveLength(1);
    const line = JSON.parse(stdout) as {
      checks: { check: string; measured: string; pass: boolean }[];
      [figure: string]: unknown;
    };
    expect(line).toMatchObject({
      drill: 'server-crash',
      mode: 'live',
      topology: '1-1-1',
      acknowledged_lost: 0,
      run_hash: null,
    });
    expect(line.acknowledged).toBeGreaterThan(500);
    const failed = line.checks.filter(({ pass }) => !pass);
    expect(failed.filter(({ check }) => !TIMED.includes(check))).toEqual([]);
    expect([line.verdict, code]).toEqual(failed.length === 0 ? ['pass', 0] : ['fail', 1]);
    const names = line.checks.map(({ check }) => check);
    for (const made of ['copies equal', 'money kept', 'acknowledged transfers kept'])
      expect(names).toContain(made);
    expect(readFileSync(page, 'utf8')).toContain('server-crash');
    expect(serversIn(dataDir)).toEqual([]);
  },
  BUDGET_MS,
);

test.each([
  [
    ['failed-sync'],
    /failed-sync can't be run on real processes: .* cannot be made to fail by a drill/,
  ],
  [['day-on-two-zones', '--duration', '10s'], /it takes 24 hours/],
  [['zone-loss', '--duration', '2h'], /it would take 120 minutes; at most 60/],
  [['arbiter-far-city-lost'], /needs a bucket: give --arbiter/],
  [['promotion', '--arbiter', 's3://drills'], /promotion has no arbiter/],
  [['arbiter-far-city-lost', '--arbiter', 'drills'], /--arbiter: must be s3:/],
  [['arbiter-city-cut-off', '--duration', '8s'], /waits at least 5 s/],
  [['zone-gone'], /there is no drill 'zone-gone'/],
])('drill live %j is refused by name, and nothing is started', async (args, message) => {
  const { code, stdout, stderr } = await run(onTestFinished, ['drill', 'live', ...args]);
  expect([code, stdout]).toEqual([2, '']);
  expect(stderr).toMatch(message);
});
