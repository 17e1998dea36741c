import { Command, Help, type Option } from 'commander';
import { VERSION } from '../server/node/process/version.ts';
import { whyNotLocal } from '../tools/backup/store/local-path.ts';
import { MisuseError } from '../tools/terminal/exit.ts';
import { exitWith } from './exit-with.ts';
import { addHelpTexts, examplesText } from './help/help.ts';

/** Adds one subcommand. */
export type Register = (program: Command) => void;

/** These options name a folder, or a file that is written. */
const PATH_OPTION = /<(dir|folder)>|--(output|report|record) <file>/;
/** These name folders of other machines, whose mounts are not those of this one. */
const ELSEWHERE = ['--config-dir', '--data-dir'];

/** Runs the one of `commands` that the command line of this process names. */
export async function runCommandLine(commands: readonly Register[]): Promise<void> {
  // Errors in the command line come before its options are known.
  const json = process.argv.includes('--json') || process.argv.includes('--jsonl');
  const program = programOf(commands);
  // A reader such as `head` may close the pipe, which must not end a command half way.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  try {
    await program.parseAsync();
  } catch (error) {
    exitWith(error, json, pathOf(program));
  }
}

const EXAMPLES = ['demo', 'up', 'transfer --help'];
const READ_ON = '\nThe tutorial is docs/start.md, and docs/README.md lists the whole manual.';

export function programOf(commands: readonly Register[]): Command {
  const program = new Command('evenkeel')
    .description('A distributed core-banking ledger that keeps booking when a zone is lost.')
    .version(VERSION)
    // Options after a subcommand belong to it, such as in `bench machine --accounts 5`.
    .enablePositionalOptions()
    // Commander throws its errors too, and `exitWith` prints them like all others.
    .configureOutput({ outputError: () => {} })
    .configureHelp({
      optionDescription,
      minWidthToWrap: 30,
      subcommandTerm: (command) => command.name(),
    })
    .addHelpText('after', `${examplesText(EXAMPLES)}\n${READ_ON}`)
    .hook('preAction', (_, command) => checkLocalPaths(command))
    .exitOverride();
  for (const register of commands) register(program);
  addHelpTexts(program);
  const lastGroup = program.commands.at(-1)!.helpGroup();
  return program
    .commandsGroup(lastGroup)
    .helpCommand('help [command]', 'show the help of a command');
}

/** Gives the subcommands that parsing has reached, such as `account` and `create`. */
function pathOf(command: Command): string[] {
  const below = command.commands.find((one) => one.name() === command.args[0]);
  return below === undefined ? [] : [below.name(), ...pathOf(below)];
}

function optionDescription(this: Help, option: Option): string {
  // An empty list, or a switch that is off, is no default worth stating.
  const text = Help.prototype.optionDescription
    .call(this, option)
    .replace(/ \(default: (?:\[\]|false)\)$/, '');
  return option.mandatory ? `(required) ${text}` : text;
}

/** Refuses an address where a command takes a folder, for it would make a folder of that name. */
function checkLocalPaths(command: Command): void {
  const check = (what: string, value: unknown) => {
    const why = typeof value === 'string' ? whyNotLocal(value) : null;
    if (why !== null) throw new MisuseError(`${what}: ${why}`);
  };
  for (const [i, argument] of command.registeredArguments.entries()) {
    if (argument.name() === 'folder') check('<folder>', command.processedArgs[i]);
  }
  for (const option of command.options) {
    if (PATH_OPTION.test(option.flags) && !ELSEWHERE.includes(option.long!))
      check(option.long!, command.getOptionValue(option.attributeName()));
  }
}
