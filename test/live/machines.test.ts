import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  AUDIENCE,
  ISSUER,
  TestProvider,
  writeKeys,
} from '../../server/api/access/testing/provider.ts';
import { Command, EVENKEEL } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import { connectMachines, MACHINES, mayIsolate, on } from './support/networks.ts';
import { findPython } from './support/python.ts';

test('three machines serve Python by certificate and by token, and nobody else', async ({
  skip,
}) => {
  skip(!mayIsolate(), 'network namespaces need root, and the command ip');
  connectMachines();
  const root = tempFolder(onTestFinished);
  const inOffice = async (program: readonly string[], line: string) => {
    const env = { EVENKEEL_CLIENT: 'client.json' };
    const command = new Command(onTestFinished, line.split(' '), env, root, [
      ...on('office'),
      ...program,
    ]);
    expect((await command.ended).code, command.stderr + command.stdout).toBe(0);
    return command.stdout;
  };
  const evenkeel = (line: string) => inOffice(EVENKEEL, line);
  const places = MACHINES.map(({ place, network }) => `--server ${place}=${network}.1`);
  await evenkeel(`init . ${places.join(' ')} --config-dir . --data-dir data`);

  const provider = new TestProvider();
  const tokens = {
    EVENKEEL_ACCESS_TOKEN_KEYS_FILE: writeKeys(join(root, 'jwks.json'), provider),
    EVENKEEL_ACCESS_TOKEN_ISSUER: ISSUER,
    EVENKEEL_ACCESS_TOKEN_AUDIENCE: AUDIENCE,
  };
  const servers = MACHINES.map(({ folder }) => {
    const words = ['server', '--config', 'config.json'];
    return new Command(onTestFinished, words, tokens, join(root, folder), [
      ...on(folder),
      ...EVENKEEL,
    ]);
  });
  for (const server of servers) await server.says('stdout', /"ready":true/, 60_000);
  await evenkeel('cert client cards');
  await evenkeel('access grant cert:cards writer --ledger EUR --codes 1000-1999');
  await evenkeel('access grant token:alice reader');
  writeFileSync(join(root, 'token.txt'), await provider.sign('alice'));

  const python = findPython();
  const protoc = [
    python,
    '-m',
    'grpc_tools.protoc',
    '-I',
    join(import.meta.dirname, '../../proto'),
  ];
  await inOffice(
    protoc,
    '--python_out=. --grpc_python_out=. evenkeel/v1/ledger.proto evenkeel/v1/access.proto',
  );
  const page = readFileSync(join(import.meta.dirname, '../../docs/develop/stubs.md'), 'utf8');
  writeFileSync(
    join(root, 'channels.py'),
    /## Certificates and tokens.*?```python\n(.*?)```/s.exec(page)![1]!,
  );
  const script = [python, join(import.meta.dirname, 'python-names.py')];
  const told = (balance: number) => [
    'cert:cards books OK, reads PERMISSION_DENIED',
    `token:alice books PERMISSION_DENIED, reads ${balance}`,
    'without a name UNAUTHENTICATED, in plaintext UNAUTHENTICATED',
  ];
  expect((await inOffice(script, '10.0.0.1:7401')).trim().split('\n')).toEqual(told(5));
  servers[0]!.signal('SIGKILL');
  expect((await inOffice(script, '10.1.0.1:7401')).trim().split('\n')).toEqual(told(10));
}, 180_000);
