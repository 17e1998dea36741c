// Unrounded interest as imports and the month-end report state it.
import { refuse } from '../basics/error.ts';
import { EXACT_UNIT } from './accrual.ts';

export interface AccruedInterest {
  /** Interest for the days before `asOf` that is not yet due, in minor units, rounded down. @default 0 */
  readonly accrued?: bigint | undefined;
  /** The rest of that interest, in millionths of a minor unit. @default 0 */
  readonly accruedFraction?: number | undefined;
}

const MILLION = 1_000_000n;
/**
 * Maximum accrued interest, in minor units. Converted to fractions of a minor unit, it must fit a
 * transfer's user data.
 */
const ACCRUED_MAX = 10n ** 16n;

export function assertAccrued(
  { accrued = 0n, accruedFraction = 0 }: AccruedInterest,
  mayBeNegative = false,
): void {
  if (accrued < (mayBeNegative ? -ACCRUED_MAX : 0n) || accrued > ACCRUED_MAX)
    refuse('accrued', 'must be 0 to 10^16 minor units');
  if (!Number.isInteger(accruedFraction) || accruedFraction < 0 || accruedFraction >= MILLION)
    refuse('accrued-fraction', 'must be 0 to 999999');
}

/** Returns the interest in fixed-point fractions, of which `unit` make a minor unit. */
export function exactOf(
  { accrued = 0n, accruedFraction = 0 }: AccruedInterest,
  unit = EXACT_UNIT,
): bigint {
  return accrued * unit + BigInt(accruedFraction) * (unit / MILLION);
}

/** The inverse of `exactOf`, rounded down to a millionth of a minor unit. */
export function accruedOf(
  exact: bigint,
  unit = EXACT_UNIT,
): { accrued: bigint; accruedFraction: number } {
  const rest = ((exact % unit) + unit) % unit;
  return { accrued: (exact - rest) / unit, accruedFraction: Number(rest / (unit / MILLION)) };
}
