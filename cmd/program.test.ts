import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { SCRIPTS } from './completion/scripts.ts';
import { placesOf } from './completion/words.ts';
import { createProgram } from './program.ts';

const PROGRAM = createProgram(false);
const PLACES = placesOf(PROGRAM);

it('help marks the options that are required, and no others', () => {
  const create = PROGRAM.commands.find((one) => one.name() === 'account')!.commands[0]!;
  const marked = create.helpInformation().matchAll(/(--\S+) <\w+> +\(required\)/g);
  expect([...marked].map(([, flag]) => flag)).toEqual(['--ledger', '--code']);
});

it.each([
  ['tr', 'transfer trial-balance'],
  ['account ', 'create show'],
  ['account create 7 --ledger EUR --user-data-1', '--user-data-128'],
  ['drill run zone-loss-a', 'zone-loss-and-return'],
  ['drill run --report ', ''],
  ['completion f', 'fish'],
  ['--v', '--version'],
])("bash completes 'evenkeel %s'", (typed, offered) => {
  const input = `${SCRIPTS.bash(PLACES)}
    COMP_WORDS=(evenkeel "$@") COMP_CWORD=$#; _evenkeel; echo "\${COMPREPLY[*]}"`;
  const end = spawnSync('bash', ['--norc', '-s', '--', ...typed.split(' ')], {
    input,
    encoding: 'utf8',
  });
  expect(end).toMatchObject({ stdout: `${offered}\n`, stderr: '' });
});
