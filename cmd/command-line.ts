import { Command, Help, type Option } from 'commander';
import { VERSION } from '../server/node/process/version.ts';
import { ERROR_PREFIX, exitWith } from './exit-with.ts';
import { checkLocalPaths } from './local-paths.ts';

/** Adds one subcommand. */
export type Register = (program: Command) => void;

/** Runs the one of `commands` that the command line of this process names. */
export async function runCommandLine(commands: readonly Register[]): Promise<void> {
  // Errors in the command line come before its options are known.
  const json = process.argv.includes('--json') || process.argv.includes('--jsonl');
  try {
    await programOf(commands, json).parseAsync();
  } catch (error) {
    exitWith(error, json);
  }
}

/** With `json` commander prints no errors, so that they can be written as JSON. */
export function programOf(commands: readonly Register[], json: boolean): Command {
  const program = new Command('evenkeel')
    .description('A distributed core-banking ledger that stays level when a data centre goes down.')
    .version(VERSION)
    .showHelpAfterError(!json && '(--help shows what there is)')
    // Options after a subcommand belong to it, such as in `bench machine --accounts 5`.
    .enablePositionalOptions()
    .configureOutput({
      outputError: (text, write) => {
        if (!json) write(text.replace(/^error: /, ERROR_PREFIX));
      },
    })
    .configureHelp({ optionDescription })
    .hook('preAction', (_, command) => checkLocalPaths(command))
    .exitOverride();
  for (const register of commands) register(program);
  return program;
}

function optionDescription(this: Help, option: Option): string {
  const text = Help.prototype.optionDescription.call(this, option);
  return option.mandatory ? `(required) ${text}` : text;
}
