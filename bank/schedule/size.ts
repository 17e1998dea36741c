import { divide } from '../interest/accrual.ts';
import type { Agreement } from './agreement.ts';
import type { ExactInterest } from './exact.ts';

/** An instalment is moved this often at most to bring the last one closer to the others. */
const MOVES_MAX = 3;

/** The instalments that repay a principal have these sizes. With equal principal, interest is extra. */
export interface Sizes {
  readonly each: bigint;
  /** The last one has this, if there is a balloon. */
  readonly last: bigint;
}

/** `costs` says what a minor unit of principal costs in each period that has principal. */
export function sizesOf(
  agreement: Agreement,
  exact: ExactInterest,
  principal: bigint,
  costs: readonly bigint[],
): Sizes {
  const { count, sizedOver, method } = agreement;
  const rounding = agreement.rounding === 'nearest' ? 'nearest' : 'even';
  const balloon = min(agreement.balloon, principal);
  const all = [...costs, ...Array<bigint>(Math.max(0, sizedOver - count)).fill(costs.at(-1)!)];
  const periods = BigInt(all.length);
  if (method === 'equal-principal') {
    const each = divide(principal - balloon, periods, rounding);
    return { each, last: principal - min(principal, each * BigInt(costs.length - 1)) };
  }
  const { growth, sum, scale } = annuityOf(all, exact.unit);
  let each = divide(principal * growth - balloon * scale, sum, rounding);
  const excessOf = (size: bigint) => lastOf(exact, principal, costs, size) - balloon - size;
  let excess = excessOf(each);
  if (sizedOver > 0) return { each, last: each + excess };
  for (let moves = 0; moves < MOVES_MAX && abs(excess) > periods / 2n; moves += 1) {
    const moved = each + divide(excess, periods, rounding);
    const next = moved < 0n ? excess : excessOf(moved);
    if (abs(next) >= abs(excess)) break;
    [each, excess] = [moved, next];
  }
  return { each, last: each + balloon };
}

/**
 * By the end of all periods one unit has grown to `growth / scale`, and one unit paid at the end of
 * each to `sum / scale`.
 */
function annuityOf(
  costs: readonly bigint[],
  unit: bigint,
): { growth: bigint; sum: bigint; scale: bigint } {
  // The numbers grow with each period, so the fractions are reduced first.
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

/** Gives the last instalment if all others have this size and are paid on their due days. */
function lastOf(
  exact: ExactInterest,
  principal: bigint,
  costs: readonly bigint[],
  size: bigint,
): bigint {
  let [left, waiting, carried] = [principal, 0n, 0n];
  for (const [i, cost] of costs.entries()) {
    const parts = left * cost + carried;
    carried = exact.carried(parts);
    waiting += exact.round(parts);
    if (i === costs.length - 1) break;
    const interest = min(waiting, size);
    waiting -= interest;
    left -= min(left, size - interest);
  }
  return left + waiting;
}

export function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

export function max(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}

function abs(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function gcd(a: bigint, b: bigint): bigint {
  return b === 0n ? a : gcd(b, a % b);
}
