import type { Command } from 'commander';
import { DRILLS } from '../../sim/drills/index.ts';

export interface Completion {
  readonly text: string;
  readonly description: string;
}

/** The completions that are available after one command or subcommand. */
export interface CommandNode {
  /** The command's full name, such as `evenkeel account create`. */
  readonly path: string;
  /**
   * The command's subcommands, or the values of its first argument. If empty, shells offer files.
   */
  readonly words: readonly Completion[];
  readonly options: readonly (Completion & { readonly takesValue: boolean })[];
}

/**
 * Argument values to complete, by command, for arguments that the command validates itself, so that
 * commander has no choices for them.
 */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  'evenkeel drill run': DRILLS.map(({ name }) => name),
  'evenkeel drill live': DRILLS.filter(({ notLive }) => notLive === null).map(({ name }) => name),
};

/** Returns the completions for a command and, recursively, for all its subcommands. */
export function nodesOf(command: Command, path = command.name()): CommandNode[] {
  const values = VALUES[path] ?? command.registeredArguments[0]?.argChoices ?? [];
  const words = [
    ...command.commands.map((sub) => ({ text: sub.name(), description: sub.summary() })),
    ...values.map((text) => ({ text, description: '' })),
  ];
  const options = command
    .createHelp()
    .visibleOptions(command)
    .flatMap(({ long, description, required }) =>
      long === undefined ? [] : [{ text: long, description, takesValue: required }],
    );
  const below = command.commands.flatMap((sub) => nodesOf(sub, `${path} ${sub.name()}`));
  return [{ path, words, options }, ...below];
}
