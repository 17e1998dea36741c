import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HELP_TEXTS } from '../../cmd/help/help.ts';
import { createProgram } from '../../cmd/program.ts';
import { commandsBelow, commandsPage, helpOf } from './commands-page.ts';

const PROGRAM = await createProgram();
const COMMANDS = commandsBelow(PROGRAM);
const HELPS = [['', PROGRAM] as const, ...COMMANDS].map(
  ([path, one]) => [path, helpOf(one)] as const,
);

/** Gives each match in any help, with the command that has it. */
const found = (pattern: RegExp, helps = HELPS): string[] =>
  helps.flatMap(([path, help]) => [...help.matchAll(pattern)].map(([word]) => `${path}: ${word}`));

it('docs/reference/commands.md says what the help says', async () => {
  const page = join(import.meta.dirname, '../../docs/reference/commands.md');
  await expect(commandsPage(PROGRAM)).toMatchFileSnapshot(page);
});

it('the list of commands is in groups, begins with where to start, and fits 80 columns', () => {
  const help = helpOf(PROGRAM);
  expect(help).toMatch(/\n\nStart here:\n {2}demo .*\n {2}up /);
  expect(help).not.toMatch(/^Commands:|^ {10}|^.{81}/m);
});

it('each command has a help text and an example, and no help text is left over', () => {
  expect(Object.keys(HELP_TEXTS).sort()).toEqual(COMMANDS.map(([path]) => path).sort());
  for (const [path, help] of HELPS)
    expect(help).toMatch(new RegExp(`^Examples?:\n  evenkeel ${path}`, 'm'));
});

it('each example, as help prints it, is accepted by its command', async () => {
  const program = await createProgram();
  let ran = '';
  for (const [path, command] of commandsBelow(program)) {
    command.action(() => {
      ran = path;
    });
  }
  for (const [path, help] of HELPS.slice(1)) {
    const examples = help.split(/^Examples?:\n/m)[1]!.replaceAll('\\\n', '');
    for (const line of examples.trim().split('\n')) {
      const words = line.replace(/ > \S+$/, '').match(/'[^']*'|\S+/g)!;
      ran = '';
      await program.parseAsync(words.slice(1), { from: 'user' });
      expect(`${ran} `, line).toMatch(new RegExp(`^${path} `));
    }
  }
});

it('no help has Markdown', () => {
  expect(found(/`|\*|\]\(/g)).toEqual([]);
});

it("help uses the field's words, except in the names of flags and commands", () => {
  const dropped =
    /(?<![-\w]|bench |^ {2})(copy|copies|rooms?|turns?|level|sick|rot|lanes?|patience|diary|leaves\s+with)\b(?![-_])/gm;
  expect(found(dropped)).toEqual([]);
  const withoutAudit = HELPS.filter(([path]) => !path.startsWith('audit'));
  expect(found(/(?<!-)bundle/g, withoutAudit)).toEqual([]);
});

it('the help of access grant says what each role may do', () => {
  const [, help] = HELPS.find(([path]) => path === 'access grant')!;
  expect(help).toMatch(/ {2}writer: .*\n +CreateAccounts, CreateTransfers/);
  expect(help).toMatch(/ {2}administrator: [^:]*GrantRole/);
});
