import { spawnSync } from 'node:child_process';
import { expect, it, onTestFinished, vi } from 'vitest';
import { programOf } from './command-line.ts';
import { SCRIPTS } from './completion/scripts.ts';
import { placesOf } from './completion/words.ts';
import { exitWith } from './exit-with.ts';
import { commandsFor, createProgram } from './program.ts';

const PROGRAM = await createProgram(false);
const PLACES = placesOf(PROGRAM);

it('a command is loaded alone by its name, but for the one that lists all others', async () => {
  const all = PROGRAM.commands.map((command) => command.name());
  for (const name of all) {
    const { commands } = programOf(await commandsFor(name), false);
    expect(commands.map((command) => command.name())).toEqual(name === 'completion' ? all : [name]);
  }
});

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

it.each(['nothing', 'status --nothing', 'account create 1', 'account show', 'transfer 1 2'])(
  "the wrong usage 'evenkeel %s' is told under the command's name",
  async (line) => {
    let said = '';
    const say = (text: unknown) => {
      said += String(text);
      return true;
    };
    vi.spyOn(process.stderr, 'write').mockImplementation(say);
    vi.spyOn(console, 'error').mockImplementation(say);
    onTestFinished(() => {
      vi.restoreAllMocks();
      process.exitCode = undefined;
    });
    await (await createProgram(false))
      .parseAsync(line.split(' '), { from: 'user' })
      .catch(exitWith);
    expect(said).toMatch(/^evenkeel: (?!error)/);
    expect(process.exitCode).toBe(2);
  },
);
