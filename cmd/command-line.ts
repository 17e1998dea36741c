import { Command, Help, type Option } from 'commander';
import { VERSION } from '../server/node/process/version.ts';
import { whyNotLocal } from '../tools/backup/store/local-path.ts';
import { MisuseError } from '../tools/terminal/exit.ts';
import { exitWith } from './exit-with.ts';
import { addHelpTexts, examplesText } from './help/help.ts';

/** A function that adds one subcommand to the program. */
export type RegisterCommand = (program: Command) => void;

/** Matches the usage text of an option that names a folder or an output file. */
const PATH_OPTION = /<(dir|folder)>|--(output|report|record) <file>/;
/** Options that name folders on other machines, and so are exempt from the local path check. */
const REMOTE_PATH_OPTIONS = ['--config-dir', '--data-dir'];

/** Parses `process.argv`, runs the matching one of `commands`, and prints any error. */
export async function runCommandLine(commands: readonly RegisterCommand[]): Promise<void> {
  // Read from `argv` directly, because a usage error is thrown before the options are parsed.
  const json = process.argv.includes('--json') || process.argv.includes('--jsonl');
  const program = programOf(commands);
  // A reader such as `head` may close the pipe, which must not abort a command halfway.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
  });
  try {
    await program.parseAsync();
  } catch (error) {
    exitWith(error, json, subcommandsOf(program));
  }
}

const EXAMPLES = ['demo', 'up', 'transfer --help'];
const MANUAL_HINT = '\nThe tutorial is docs/start.md, and docs/README.md lists the whole manual.';

/** Builds the commander program `evenkeel` from `commands`, and attaches their help texts. */
export function programOf(commands: readonly RegisterCommand[]): Command {
  const program = new Command('evenkeel')
    .description('A distributed core-banking ledger that keeps booking when a zone is lost.')
    .version(VERSION)
    // Options after a subcommand belong to it, such as in `bench machine --accounts 5`.
    .enablePositionalOptions()
    // Commander stays silent and throws, so that `exitWith` prints all errors in one format.
    .configureOutput({ outputError: () => {} })
    .configureHelp({
      optionDescription,
      minWidthToWrap: 30,
      subcommandTerm: (command) => command.name(),
    })
    .addHelpText('after', `${examplesText(EXAMPLES)}\n${MANUAL_HINT}`)
    .hook('preAction', (_, command) => checkLocalPaths(command))
    .exitOverride();
  for (const register of commands) register(program);
  addHelpTexts(program);
  const lastGroup = program.commands.at(-1)!.helpGroup();
  return program
    .commandsGroup(lastGroup)
    .helpCommand('help [command]', 'show the help of a command');
}

/** Returns the names of the subcommands parsed so far, such as `['account', 'create']`. */
function subcommandsOf(command: Command): string[] {
  const child = command.commands.find((one) => one.name() === command.args[0]);
  return child === undefined ? [] : [child.name(), ...subcommandsOf(child)];
}

function optionDescription(this: Help, option: Option): string {
  // Don't show an empty list or `false` as a default.
  const text = Help.prototype.optionDescription
    .call(this, option)
    .replace(/ \(default: (?:\[\]|false)\)$/, '');
  return option.mandatory ? `(required) ${text}` : text;
}

/**
 * Throws `MisuseError` if a remote address such as `s3://bucket/x` is given for a local path. The
 * command would otherwise create a local folder with that name.
 */
function checkLocalPaths(command: Command): void {
  const check = (what: string, value: unknown) => {
    const why = typeof value === 'string' ? whyNotLocal(value) : null;
    if (why !== null) throw new MisuseError(`${what}: ${why}`);
  };
  for (const [i, argument] of command.registeredArguments.entries()) {
    if (argument.name() === 'folder') check('<folder>', command.processedArgs[i]);
  }
  for (const option of command.options) {
    if (PATH_OPTION.test(option.flags) && !REMOTE_PATH_OPTIONS.includes(option.long!))
      check(option.long!, command.getOptionValue(option.attributeName()));
  }
}
