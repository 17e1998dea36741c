import type { Command } from 'commander';
import { programOf, type Register, runCommandLine } from './command-line.ts';
import { COMMANDS } from './commands.ts';

/** Runs the `evenkeel` command. */
export async function main(): Promise<void> {
  await runCommandLine(await commandsFor(process.argv.slice(2)));
}

/** Gives the program with all commands loaded. */
export async function createProgram(json: boolean): Promise<Command> {
  return programOf(await commandsFor(['completion']), json);
}

/**
 * Loads the first command that the arguments name, as in `status` or `help status`. The others are
 * only listed, for help and suggestions. `completion` needs the options of all.
 */
export function commandsFor(args: readonly string[]): Promise<Register[]> {
  const names = COMMANDS.map(([usage]) => usage.split(' ')[0]);
  const named = args.find((arg) => names.includes(arg));
  return Promise.all(
    COMMANDS.map(async ([usage, summary, load], i): Promise<Register> => {
      if (named === names[i] || named === 'completion') return (await load()).register;
      return (program) => program.command(usage).description(summary);
    }),
  );
}
