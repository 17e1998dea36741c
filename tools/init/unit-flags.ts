import type { UnitCounts } from '../../server/core/topology.ts';
import { MisuseError } from '../terminal/exit.ts';
import { parseWhole } from '../terminal/parse.ts';

const UNITS_MAX = 256;

export interface UnitFlags {
  readonly units: string;
  readonly spareUnits?: string | undefined;
}

/**
 * Parses `--units` and `--spare-units`. The result omits `spareUnits` if it is 0, so that earlier
 * releases can read the configuration.
 */
export function parseUnits(flags: UnitFlags): UnitCounts {
  const units = parseWhole('--units', flags.units, UNITS_MAX, 1);
  const spareUnits = parseSpare(flags.spareUnits);
  if (spareUnits >= units)
    throw new MisuseError(
      `--spare-units must be below --units, which counts them too: got ${spareUnits} of ${units}`,
    );
  return { units, ...(spareUnits > 0 && { spareUnits }) };
}

/**
 * Returns the total number of units if only `--spare-units` is given: one ordinary unit plus the
 * spare ones, which stay nearly empty and are kept for growth. Undefined if there are no spare
 * units.
 */
export function impliedUnits(spareText: string | undefined): string | undefined {
  const spareUnits = parseSpare(spareText);
  return spareUnits === 0 ? undefined : `${spareUnits + 1}`;
}

export function unitFlagsText({ units, spareUnits = 0 }: UnitCounts): string {
  return `--units ${units}${spareUnits === 0 ? '' : ` --spare-units ${spareUnits}`}`;
}

function parseSpare(text = '0'): number {
  return parseWhole('--spare-units', text, UNITS_MAX - 1);
}
