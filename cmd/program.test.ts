import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Command } from 'commander';
import { expect, it, onTestFinished, vi } from 'vitest';
import { MAIN } from '../package/files.ts';
import { programOf } from './command-line.ts';
import { SCRIPTS } from './completion/scripts.ts';
import { nodesOf } from './completion/words.ts';
import { exitWith } from './exit-with.ts';
import { commandsFor, createProgram } from './program.ts';

const PROGRAM = await createProgram();
const PLACES = nodesOf(PROGRAM);

it('the list of commands is the same whether or not they are loaded', async () => {
  expect(programOf(await commandsFor([])).helpInformation()).toBe(PROGRAM.helpInformation());
});

it('a command is loaded by its name, also after `help`', async () => {
  const places = async (...args: string[]) => nodesOf(programOf(await commandsFor(args)));
  for (const name of PROGRAM.commands.map((command) => command.name())) {
    const own = PLACES.filter(({ path }) => path.split(' ')[1] === name);
    expect(await places(name, 'status')).toEqual(expect.arrayContaining(own));
    expect(await places('help', name)).toEqual(expect.arrayContaining(own));
  }
  expect(await places('completion', 'bash')).toEqual(PLACES);
});

it('help ends quietly if its reader has closed the pipe', async () => {
  const child = spawn(process.execPath, [fileURLToPath(MAIN), '--help']);
  child.stdout.destroy();
  const [errors, [code]] = await Promise.all([child.stderr.toArray(), once(child, 'close')]);
  expect([errors.join(''), code]).toEqual(['', 0]);
});

const PRINT_MODULES = `
  import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });`;

// All commands together load over 1,000 modules.
it.each([
  ['--version', 30],
  ['--help', 30],
  ['stauts', 30],
  ['help transfer', 200],
  ['loan plan --help', 60],
])("'evenkeel %s' loads at most %i modules", (line, max) => {
  const hook = `--import=data:text/javascript,${encodeURIComponent(PRINT_MODULES)}`;
  const args = [hook, fileURLToPath(MAIN), ...line.split(' ')];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  const modules = stderr.split('\n').filter((url) => url.startsWith('file:'));
  expect(stdout + stderr).toMatch(/^(\d+\.\d+\.\d+|Usage: evenkeel| {2}\(Did you mean status)/m);
  expect(modules).toContain(MAIN.href);
  expect(modules.length, modules.join('\n')).toBeLessThanOrEqual(max);
});

it('a usage error points to the help of the command that was meant', () => {
  const args = [fileURLToPath(MAIN), 'cert', 'show'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect([status, stderr]).toEqual([2, expect.stringContaining("'evenkeel cert show --help'")]);
});

it('help states no default for a list that is empty', () => {
  const restore = PROGRAM.commands.find((command) => command.name() === 'restore')!;
  const help = restore.helpInformation().replace(/\s+/g, ' ');
  expect(help).toContain('(default: "evenkeel-data")');
  expect(help).not.toContain('[]');
});

it('help marks the options that are required, and no others', () => {
  const create = PROGRAM.commands.find((one) => one.name() === 'account')!.commands[0]!;
  const marked = create.helpInformation().matchAll(/(--\S+) <\w+> +\(required\)/g);
  expect([...marked].map(([, flag]) => flag)).toEqual(['--ledger', '--code']);
});

it.each([
  ['tr', 'transfer trial-balance'],
  ['account ', 'create show claim names open close overdraft write-off recover credit import'],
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
  "the wrong usage 'evenkeel %s' is reported under the command's name",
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
    await (await createProgram()).parseAsync(line.split(' '), { from: 'user' }).catch(exitWith);
    expect(said).toMatch(/^evenkeel: wrong_usage: (?!error).+\n {2}'evenkeel --help' shows[^\n]+$/);
    expect(process.exitCode).toBe(2);
  },
);

/** Parses a line, and runs nothing. */
async function parseOnly(line: string): Promise<unknown> {
  const program = await createProgram();
  const disarm = (command: Command): void => {
    if (command.commands.length === 0) command.action(() => {});
    for (const below of command.commands) disarm(below);
  };
  disarm(program);
  return program.parseAsync(line.split(' '), { from: 'user' });
}

it.each([
  'audit export PATH',
  'audit prove balance 7 PATH',
  'restore backup --into PATH',
  'init PATH',
  'up --data PATH',
  'drill swarm --keep PATH',
])('%s takes a local folder, and refuses a remote address', async (line) => {
  await parseOnly(line.replace('PATH', './s3:/bucket/x'));
  for (const address of ['s3://bucket/x', 'ann@vault:/x'])
    await expect(parseOnly(line.replace('PATH', address))).rejects.toThrow(/looks like an address/);
});
