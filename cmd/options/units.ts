import type { Command } from 'commander';

/** Adds `--units` and `--spare-units` to a command that creates a cluster. */
export function withUnits(command: Command, byDefault: string): Command {
  return command
    .option(
      '--units <n>',
      `number of units (shards), including spare units; it cannot be changed later (default: ${byDefault})`,
    )
    .option(
      '--spare-units <n>',
      'how many of the units stay nearly empty, as a reserve for future customers (default with --units: 0). Without --units, the cluster gets these spare units and one busy unit; --spare-units 0 alone gives 4 equal units',
    );
}
