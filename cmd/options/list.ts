import { type Command, Option } from 'commander';

export interface ListFlags {
  readonly jsonl?: true;
}

/**
 * Adds `--jsonl`, which prints one line of JSON per item, and implies `--json`. Most lists print
 * that form for `--json` too, but some, such as `unit list` and `drill list`, print a single JSON
 * value, on which scripts rely.
 */
export function asList(command: Command): Command {
  return command.addOption(
    new Option('--jsonl', 'print one line of JSON for each item').implies({ json: true }),
  );
}
