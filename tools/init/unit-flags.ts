import type { UnitCounts } from '../../server/core/topology.ts';
import { MisuseError } from '../terminal/exit.ts';
import { parseWhole } from '../terminal/parse.ts';

export const UNITS_MAX = 256;
/** Number of spare units of a cluster that is created without `--units` and `--spare-units`. */
const DEFAULT_SPARE_UNITS = 3;
/** The layout of throw-away clusters, in which three of four random transfers cross units. */
export const EVEN_UNITS: UnitCounts = { units: 4 };

export interface UnitFlags {
  readonly units?: string | undefined;
  readonly spareUnits?: string | undefined;
}

/**
 * Parses `--units` and `--spare-units`, and returns undefined if neither is given. The result omits
 * `spareUnits` if it is 0, so that earlier releases can read the configuration. `--spare-units 0` alone
 * gives `evenUnits`.
 */
export function parseUnits(flags: UnitFlags, evenUnits = EVEN_UNITS.units): UnitCounts | undefined {
  if (flags.units === undefined && flags.spareUnits === undefined) return undefined;
  const spareUnits = parseWhole('--spare-units', flags.spareUnits ?? '0', UNITS_MAX - 1);
  if (flags.units === undefined)
    return spareUnits === 0 ? { units: evenUnits } : { units: spareUnits + 1, spareUnits };
  const units = parseWhole('--units', flags.units, UNITS_MAX, 1);
  if (spareUnits >= units)
    throw new MisuseError(
      `--spare-units must be below --units, which includes the spare units: got ${spareUnits} of ${units}`,
    );
  return { units, ...(spareUnits > 0 && { spareUnits }) };
}

/**
 * Returns the default layout for servers in these zones: one busy unit for each server of a zone,
 * plus the spare ones. Each busy unit needs its own server in every zone, and at least `replicas` in all.
 */
export function defaultUnits(serverZones: readonly string[], replicas: number): UnitCounts {
  const zoneSizes = [...Map.groupBy(serverZones, String).values()].map(({ length }) => length);
  const fitting = Math.floor(serverZones.length / Math.max(zoneSizes.length, replicas));
  // With more zones than replicas, a small zone need not hold every unit.
  const limit = zoneSizes.length > replicas ? fitting : Math.min(fitting, ...zoneSizes);
  const busyUnits = Math.max(1, limit);
  return { units: busyUnits + DEFAULT_SPARE_UNITS, spareUnits: DEFAULT_SPARE_UNITS };
}

export function unitFlagsText({ units, spareUnits = 0 }: UnitCounts): string {
  return `--units ${units}${spareUnits === 0 ? '' : ` --spare-units ${spareUnits}`}`;
}
