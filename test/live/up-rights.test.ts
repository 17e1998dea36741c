import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

test('`up` with an administrator has rights in force, and still seals its audit log', async () => {
  const data = tempFolder(onTestFinished);
  const port = await freePortRange(33);
  const flags = ['--data', data, '--port', `${port}`, '--units', '1', '--administrator', 'ann'];
  const up = new Command(onTestFinished, ['up', ...flags]);
  await up.says('stdout', /to be cert:ann/, 60_000);
  const ann = { EVENKEEL_CLIENT: join(data, 'local-certs/ann.json') };
  const evenkeel = (line: string, env = {}) => run(onTestFinished, line.split(' '), env);

  const create = `account create 1 --ledger EUR --code 1 --servers 127.0.0.1:${port}`;
  expect((await evenkeel(create)).stderr).toContain('local may not call');
  expect((await evenkeel('access grant local writer --ledger EUR', ann)).code).toBe(0);
  expect((await evenkeel(create)).stdout).toBe('account 1: created\n');

  up.signal('SIGINT');
  const { code } = await up.ended;
  expect(up.stderr).not.toContain('without a last checkpoint');
  expect(code).toBe(0);
}, 120_000);
