import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

/** Returns a shipped unit's `ExecStartPre` setting, with systemd's `$$` resolved. */
function waitOf(unit: string): string {
  const text = readFileSync(new URL(`../deploy/systemd/${unit}`, import.meta.url), 'utf8');
  return /^ExecStartPre=(.*)$/m.exec(text)![1]!.split('$$').join('$');
}

/**
 * Runs the server's wait on a machine that has been up for `uptimeSeconds`, and whose clock is
 * synchronised when it is asked for the third time. Returns how often it was asked.
 */
function timesAsked(uptimeSeconds: number): number {
  const bin = mkdtempSync(join(tmpdir(), 'time-sync-'));
  onTestFinished(() => rmSync(bin, { recursive: true }));
  const asked = join(bin, 'asked');
  const commands = {
    cut: `echo ${uptimeSeconds}`,
    sleep: 'true',
    timedatectl: `printf x >>${asked}; [ "$(cat ${asked})" = xxx ] && echo yes || echo no`,
    timeout: 'shift; exec "$@"',
  };
  writeFileSync(asked, '');
  for (const [name, script] of Object.entries(commands))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const env = { PATH: `${bin}:/usr/bin:/bin` };
  expect(spawnSync('/bin/sh', ['-c', waitOf('evenkeel.service').slice(1)], { env }).status).toBe(0);
  return readFileSync(asked).length;
}

it('a server waits for a synchronised clock after boot, but not at a later restart', () => {
  expect([timesAsked(20), timesAsked(3_600)]).toEqual([3, 0]);
});

it.each(['evenkeel.service', 'evenkeel-day-close.service', 'evenkeel-witness@.service'])(
  '%s has that wait, and starts even if it times out',
  (unit) => {
    expect(waitOf(unit)).toBe(waitOf('evenkeel.service'));
    expect(waitOf(unit)).toMatch(/^-\/usr\/bin\/env timeout 60 /);
  },
);
