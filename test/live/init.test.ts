import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { freePortRange } from './support/ports.ts';

test('the files of `init` make a cluster that books, is audited, and outlives a machine', async () => {
  const root = tempFolder(onTestFinished);
  const evenkeel = async (line: string, ...paths: string[]) => {
    const env = { EVENKEEL_CLIENT: join(root, 'client.json') };
    const end = await run(onTestFinished, [...line.split(' '), ...paths], env);
    expect(end.code, end.stderr + end.stdout).toBe(0);
    return end.stdout;
  };
  const port = await freePortRange(103);
  const places = ['rome/a', 'rome/b', 'oslo/c'].map(
    (zone, i) => `--server ${zone}=127.0.0.1:${port + i}`,
  );
  await evenkeel(`init ${places.join(' ')} --config-dir . --data-dir data`, root);

  // Each folder stands for a machine.
  const servers = ['a-1', 'b-2', 'c-3'].map(
    (name) =>
      new Command(onTestFinished, ['server', '--config', 'config.json'], {}, join(root, name)),
  );
  for (const server of servers) await server.says('stdout', /"ready":true/, 60_000);
  expect(await (await fetch(`http://127.0.0.1:${port + 30}/metrics`)).text()).toContain(
    'evenkeel_',
  );
  for (const role of ['writer', 'auditor']) await evenkeel(`access grant cert:admin ${role}`);
  const [policy, bundle] = [join(root, 'policy.txt'), join(root, 'bundle')];
  writeFileSync(policy, await evenkeel('audit policy'));
  for (const id of [1, 2]) await evenkeel(`account create ${id} --ledger EUR --code 1`);

  servers[0]!.signal('SIGKILL');
  expect(await evenkeel('transfer 1 2 12.34 --ledger EUR')).toContain('created, 12.34');
  await evenkeel('audit export', bundle);
  expect(await evenkeel('audit verify --policy', policy, bundle)).toMatch(/^VERIFIED$/m);
}, 120_000);
