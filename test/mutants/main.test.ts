import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

function mutants(...args: string[]) {
  const main = join(import.meta.dirname, 'main.ts');
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...args], {
    encoding: 'utf8',
  });
  return { status, text: stdout + stderr };
}

it.each([
  [0, 'these bugs alone', ['--help']],
  [0, '--minutes', ['--swarm', '--help']],
  [2, 'there is no bug', ['--only', 'nonsense']],
  [2, 'there is no bug', ['--swarm', '--only', 'nonsense']],
  [2, 'a number above 0', ['--swarm', '--minutes', 'ten']],
])('exits with %i and says %s for %j', (exit, said, args) => {
  const { status, text } = mutants(...args);
  expect([status, text]).toEqual([exit, expect.stringContaining(said)]);
  expect(text).not.toMatch(/^\s+at /m);
});
