import type { Command } from 'commander';
import { impliedUnits, type UnitFlags } from '../../tools/init/unit-flags.ts';

export const DEFAULT_UNITS = '4';

/** Advice, shown when a cluster is created, on when to choose a single unit. */
export const ONE_UNIT_ADVICE =
  'Choose 1 if the cluster will never need more than one server a zone: it is faster, but one server does all the leading.';

export const SPARE_UNITS_HELP =
  'how many of the units stay nearly empty, for the customers of later years. Without --units, one more unit holds all others (default: 0)';

/**
 * Returns the number of units (shards) that the user chose: `--units` or, if only `--spare-units`
 * is given, that number plus 1. Undefined if the default applies.
 */
export function givenUnits(command: Command): string | undefined {
  const { units, spareUnits } = command.opts<UnitFlags>();
  return command.getOptionValueSource('units') === 'default' ? impliedUnits(spareUnits) : units;
}
