import type { Command } from 'commander';
import { impliedUnits, type UnitFlags } from '../../tools/init/unit-flags.ts';

export const DEFAULT_UNITS = '4';

/** Tells those who found a cluster when one unit is the better choice. */
export const ONE_UNIT_ADVICE =
  'Choose 1 if the cluster will never need more than one server a zone: it is faster, but one server does all the leading.';

export const SPARE_UNITS_HELP =
  'how many of the units stay nearly empty, for the customers of later years. Without --units, one more unit holds all others (default: 0)';

/** Gives the number of units if a flag decides it, and not the default. */
export function givenUnits(command: Command): string | undefined {
  const { units, spareUnits } = command.opts<UnitFlags>();
  return command.getOptionValueSource('units') === 'default' ? impliedUnits(spareUnits) : units;
}
