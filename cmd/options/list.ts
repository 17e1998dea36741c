import { type Command, Option } from 'commander';

export interface ListFlags {
  readonly jsonl?: true;
}

/**
 * Adds the option for the form that all lists share. Most have that form with `--json` too, but
 * scripts rely on the single value that `unit list` and `drill list` print for that.
 */
export function asList(command: Command): Command {
  return command.addOption(
    new Option('--jsonl', 'print one line of JSON for each item').implies({ json: true }),
  );
}
