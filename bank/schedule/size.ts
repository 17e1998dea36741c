// Computes the sizes of instalments. A "cost" is one period's interest on 1 minor unit of
// principal, in fractions of a minor unit.

import { max, min } from '../basics/bigint.ts';
import { divide } from '../interest/terms.ts';
import type { Agreement } from './agreement.ts';
import type { ExactInterest } from './exact.ts';

/**
 * Maximum number of iterations that adjust the annuity instalment, so that rounding leaves the last
 * instalment close to the others.
 */
const ADJUSTMENTS_MAX = 3;
/**
 * Divisor for how far the last instalment may differ from the others: by 1/20 (5 %). Beyond that,
 * the schedule uses slightly rising instalments instead of equal ones.
 */
const LAST_WITHIN = 20n;

/** What remains to be repaid of a loan at the start of a period. */
export interface OpenDebt {
  readonly principal: bigint;
  /** Interest deferred because it did not fit into earlier instalments, in minor units. */
  readonly deferred: bigint;
  /**
   * Rounding remainder of earlier interest that is added to this period's, in fixed-point fractions
   * of a minor unit. 0 unless the rounding mode is `carry`.
   */
  readonly carried: bigint;
  /**
   * True after a rescheduling: equal instalments are then sized for deferred and carried interest
   * too, not only principal.
   */
  readonly isSpread?: boolean;
}

/**
 * Returns the amounts of the instalments that repay `balance`, the last one including the balloon.
 * For a linear (equal principal) loan they exclude interest. `costs` has each period's interest on
 * 1 minor unit. `mayRise` allows slightly rising instalments where rounding equal ones would leave
 * the last one far off.
 */
export function sizesOf(
  agreement: Agreement,
  exact: ExactInterest,
  balance: OpenDebt,
  costs: readonly bigint[],
  mayRise: boolean,
): bigint[] {
  const { count, sizedOver, method } = agreement;
  const { principal } = balance;
  const all = [...costs, ...Array<bigint>(Math.max(0, sizedOver - count)).fill(costs.at(-1)!)];
  const { each, last } = equalSizesOf(agreement, exact, balance, costs, all);
  // Equal principal is sized like an annuity without interest.
  const isLevel = method === 'equal-instalments';
  const owed = isLevel ? balance : { principal, deferred: 0n, carried: 0n };
  const balloon = min(agreement.balloon, principal + owed.deferred);
  const sized = isLevel ? all : all.map(() => 0n);
  const excess = lastOf(exact, owed, sized.slice(0, costs.length), each) - balloon - each;
  const isFar = sizedOver > 0 ? excess < 0n : abs(excess) * LAST_WITHIN > each;
  if (mayRise && isFar) return risingSizesOf(exact, owed, sized, balloon, costs.length);
  return [...Array<bigint>(costs.length - 1).fill(each), last];
}

/**
 * Returns instalment amounts that keep an imported loan's existing instalment (`wanted`), with the
 * difference in the last one. Returns null if `wanted` is 0, or the last instalment, less any
 * balloon, would be over twice as large, or nothing would be left for it. `bearing` is all
 * principal that accrues interest, overdue or not.
 */
export function keptSizesOf(
  { method, balloon, sizedOver }: Agreement,
  exact: ExactInterest,
  balance: OpenDebt,
  costs: readonly bigint[],
  wanted: bigint,
  bearing: bigint,
): bigint[] | null {
  if (wanted === 0n) return null;
  const isLevel = method === 'equal-instalments';
  const each = isLevel ? wanted : wanted - exact.round(bearing * costs[0]!);
  const last = lastOf(exact, balance, isLevel ? costs : costs.map(() => 0n), each);
  const fits = each > 0n && last > 0n && (sizedOver > 0 || last <= 2n * each + balloon);
  return fits ? [...Array<bigint>(costs.length - 1).fill(each), last] : null;
}

/**
 * Returns the amount of the regular instalment and of the last one. `costs` has the interest on 1
 * minor unit for each period of the loan. `all` has it for each period of the amortization term,
 * which is longer if the loan ends with a balloon.
 */
function equalSizesOf(
  agreement: Agreement,
  exact: ExactInterest,
  debt: OpenDebt,
  costs: readonly bigint[],
  all: readonly bigint[],
): { each: bigint; last: bigint } {
  const { principal } = debt;
  const { sizedOver, method } = agreement;
  const rounding = agreement.rounding === 'nearest' ? 'nearest' : 'even';
  const balloon = min(agreement.balloon, principal);
  const periods = BigInt(all.length);
  if (method === 'equal-principal') {
    const each = divide(principal - balloon, periods, rounding);
    return { each, last: principal - min(principal, each * BigInt(costs.length - 1)) };
  }
  const { growth, sum, scale } = annuityOf(all, exact.unit);
  const balance = debt.isSpread ? debt : { principal, deferred: 0n, carried: 0n };
  // Interest that is already owed is treated as interest of the first period.
  const owed = (balance.deferred * exact.unit + balance.carried) * growth;
  const grown = principal * growth + owed / (exact.unit + all[0]!);
  let each = divide(max(0n, grown - balloon * scale), sum, rounding);
  const excessOf = (size: bigint) => lastOf(exact, balance, costs, size) - balloon - size;
  let excess = excessOf(each);
  if (sizedOver > 0) return { each, last: each + excess };
  for (let tries = 0; tries < ADJUSTMENTS_MAX && abs(excess) > periods / 2n; tries += 1) {
    const moved = each + divide(excess, periods, rounding);
    const next = moved < 0n ? excess : excessOf(moved);
    if (abs(next) >= abs(excess)) break;
    [each, excess] = [moved, next];
  }
  return { each, last: each + balloon };
}

/**
 * Returns instalments that rise slightly over time, for long loans where no equal amount fits: 1
 * minor unit more in each instalment can outweigh the whole last one. Each amount is the largest
 * that, if paid to the end, leaves the last instalment at least as large.
 */
function risingSizesOf(
  exact: ExactInterest,
  balance: OpenDebt,
  costs: readonly bigint[],
  balloon: bigint,
  count: number,
): bigint[] {
  const sizes: bigint[] = [];
  let owed = balance;
  while (sizes.length < count - 1) {
    const [from, rest] = [owed, costs.slice(sizes.length)];
    const fits = (size: bigint, start = from, skipped = 0) =>
      lastOf(exact, start, rest.slice(skipped), size) >= size + balloon;
    const size = largest(sizes.at(-1) ?? 0n, fits);
    const after = (periods: number) => balanceAfter(exact, from, rest.slice(0, periods), size);
    const staysAfter = (periods: number) =>
      sizes.length + periods < count - 1 && !fits(size + 1n, after(periods), periods);
    const run = Number(largest(0n, (periods) => staysAfter(Number(periods)))) + 1;
    owed = after(run);
    sizes.push(...Array<bigint>(run).fill(size));
  }
  return [...sizes, lastOf(exact, owed, [costs[count - 1]!], 0n)];
}

/**
 * Returns the largest value that `passes`, by exponential search. All values from `least` up to it
 * must pass.
 */
function largest(least: bigint, passes: (value: bigint) => boolean): bigint {
  let [found, step] = [least, 1n];
  for (; passes(found + step); step *= 2n) found += step;
  for (step /= 2n; step > 0n; step /= 2n) if (passes(found + step)) found += step;
  return found;
}

/**
 * Returns annuity factors, as exact fractions, for periods with the interest rates `costs[i] /
 * unit`. `growth / scale` is the future value of 1, and `sum / scale` that of paying 1 at the end
 * of each period.
 */
function annuityOf(
  costs: readonly bigint[],
  unit: bigint,
): { growth: bigint; sum: bigint; scale: bigint } {
  // The numbers grow with each period, so reduce the fractions first.
  const common = [...new Set(costs)].reduce(gcd, unit);
  const below = unit / common;
  let [growth, sum, scale] = [1n, 0n, 1n];
  for (const cost of costs) {
    const above = below + cost / common;
    growth *= above;
    scale *= below;
    sum = sum * above + scale;
  }
  return { growth, sum, scale };
}

/**
 * Returns the amount of the last instalment, if all earlier ones are of `size` and paid on their
 * due days. `costs` has each period's interest on 1 minor unit.
 */
function lastOf(
  exact: ExactInterest,
  balance: OpenDebt,
  costs: readonly bigint[],
  size: bigint,
): bigint {
  const { principal, deferred, carried } = balanceAfter(exact, balance, costs.slice(0, -1), size);
  return principal + deferred + exact.round(principal * costs.at(-1)! + carried);
}

/**
 * Returns the debt left after paying `size` in each period. `costs` has each period's interest on 1
 * minor unit.
 */
export function balanceAfter(
  exact: ExactInterest,
  { principal, deferred, carried }: OpenDebt,
  costs: readonly bigint[],
  size: bigint,
): OpenDebt {
  for (const cost of costs) {
    const accrued = principal * cost + carried;
    carried = exact.carried(accrued);
    deferred += exact.round(accrued);
    const interest = min(deferred, size);
    deferred -= interest;
    principal -= min(principal, size - interest);
  }
  return { principal, deferred, carried };
}

function abs(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function gcd(a: bigint, b: bigint): bigint {
  return b === 0n ? a : gcd(b, a % b);
}
