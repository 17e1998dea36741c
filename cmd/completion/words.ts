import type { Command } from 'commander';
import { DRILLS } from '../../sim/drills/index.ts';

export interface Word {
  readonly text: string;
  readonly description: string;
}

/** What may follow a command or a subcommand. */
export interface Place {
  /** The words that lead here, such as `evenkeel account create`. */
  readonly path: string;
  /** Subcommands, or the values of an argument. Where there are none, shells offer files. */
  readonly words: readonly Word[];
  readonly options: readonly (Word & { readonly takesValue: boolean })[];
}

/** These arguments are checked by their commands, so that commander knows no choices of them. */
const VALUES: Readonly<Record<string, readonly string[]>> = {
  'evenkeel drill run': DRILLS.map(({ name }) => name),
  'evenkeel drill live': DRILLS.filter(({ notLive }) => notLive === null).map(({ name }) => name),
};

/** Lists a command and all below it. */
export function placesOf(command: Command, path = command.name()): Place[] {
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
  const below = command.commands.flatMap((sub) => placesOf(sub, `${path} ${sub.name()}`));
  return [{ path, words, options }, ...below];
}
