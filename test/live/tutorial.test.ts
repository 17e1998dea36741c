// Follows docs/start.md: runs its commands in order, and compares what they print with the page.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isFree } from '../../live/cluster/free-ports.ts';
import { TOLERANT } from '../../server/system/config/testing/stalls.ts';
import { Command } from './support/command.ts';
import { tempFolder } from './support/defer.ts';

const ROOT = join(import.meta.dirname, '../..');
const PAGE = readFileSync(join(ROOT, 'docs/start.md'), 'utf8');
/** Only a hang reaches this. */
const WAIT_MS_MAX = 90_000;
const PORTS = [7401, 7402, 7403, 7411, 7412, 7413, 7426, 7427, 7428];
const ENV = {
  PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
  EVENKEEL_CONSENSUS_STALL_MS: String(TOLERANT.stallMs),
};

/** These parts of the output differ from run to run. */
const VARYING: readonly RegExp[] = [
  /0x[0-9a-f]{20,}/g,
  /(?<=pid )\d+/g,
  // The role, the leader, the term and the three positions in a row of `status`.
  /(leader|follower)( +\d+){5}/g,
];

interface Step {
  readonly line: string;
  readonly shown: string;
}

function stepsOf(page: string): Step[] {
  return [...page.matchAll(/^```console\n(.*?)^```/gms)].flatMap(([, block]) =>
    block!
      .split(/^\$ /m)
      .slice(1)
      .map((text) => {
        const [line, ...shown] = text.split('\n');
        return { line: line!, shown: shown.join('\n') };
      }),
  );
}

/** Masks what varies, and the widths of columns, which depend on it. */
function steady(output: string): string {
  return VARYING.reduce((text, part) => text.replace(part, '*'), output).replace(/ +/g, ' ');
}

/** In the page, a line of three dots stands for one or more lines that are left out. */
function patternOf(shown: string): RegExp {
  const parts = steady(shown).split(/^\.\.\.\n/m);
  const literal = parts.map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  return new RegExp(`^${literal.join('(?:.*\\n)+')}$`);
}

test('the tutorial works as it is written', async ({ skip }) => {
  for (const port of PORTS) skip(!(await isFree(port)), `port ${port} is in use on this machine`);
  // The folder stands for a clone whose dependencies are installed. test/install/ has real ones.
  const folder = tempFolder(onTestFinished);
  mkdirSync(join(folder, 'scripts'));
  symlinkSync(join(ROOT, 'cmd/main.ts'), join(folder, 'scripts/evenkeel.mjs'));
  writeFileSync(join(folder, 'bank.json'), /```json\n(.*?)```/s.exec(PAGE)![1]!);

  const [alias, start, ...steps] = stepsOf(PAGE);
  const shell = (line: string): Command =>
    new Command(onTestFinished, [`exec 2>&1; ${alias!.line}\n${line}`], ENV, folder, [
      'bash',
      '-O',
      'expand_aliases',
      '-c',
    ]);
  const up = shell(start!.line);
  await up.says('stdout', /Ctrl-C stops.*\n/, WAIT_MS_MAX);
  expect(steady(up.stdout)).toMatch(patternOf(start!.shown));
  const pid = /zone hz1, pid (\d+)/.exec(up.stdout)![1]!;

  for (const { line, shown } of steps) {
    const run = async (): Promise<string> => {
      const command = shell(line.replace(/\bPID\b/, pid));
      await command.ended;
      return steady(command.stdout);
    };
    // Replicas take a moment to catch up, and this command changes nothing.
    if (line === 'evenkeel status') {
      await expect.poll(run, { timeout: 30_000 }).toMatch(patternOf(shown));
    } else expect.soft(await run(), line).toMatch(patternOf(shown));
  }
  expect(steps.at(-1)!.shown).toContain('VERIFIED');
});
