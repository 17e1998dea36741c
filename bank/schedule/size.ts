import { max, min } from '../basics/bigint.ts';
import { divide } from '../interest/accrual.ts';
import type { Agreement } from './agreement.ts';
import type { ExactInterest } from './exact.ts';

/** An instalment is moved this often at most to bring the last one closer to the others. */
const MOVES_MAX = 3;
/** The last instalment may differ from the others by one part in this many. */
const LAST_WITHIN = 20n;

/** A loan has this left to pay when a period begins. */
export interface Balance {
  readonly principal: bigint;
  /** This interest did not fit into earlier instalments. */
  readonly waiting: bigint;
  /** The rounding `carry` has left these parts. */
  readonly carried: bigint;
  /** After new terms, equal instalments are sized for these two as well, and not only for the principal. */
  readonly isSpread?: boolean;
}

/**
 * Gives the instalments that repay a balance, the last one with the balloon. With equal principal,
 * interest is extra. `costs` says what a minor unit of principal costs in each period that has
 * principal. Without `mayRise` all but the last are equal, whatever that leaves for the last.
 */
export function sizesOf(
  agreement: Agreement,
  exact: ExactInterest,
  balance: Balance,
  costs: readonly bigint[],
  mayRise: boolean,
): bigint[] {
  const { count, sizedOver, method } = agreement;
  const { principal } = balance;
  const all = [...costs, ...Array<bigint>(Math.max(0, sizedOver - count)).fill(costs.at(-1)!)];
  const { each, last } = equalSizesOf(agreement, exact, balance, costs, all);
  // Equal principal is repaid like a loan without interest.
  const isLevel = method === 'equal-instalments';
  const owed = isLevel ? balance : { principal, waiting: 0n, carried: 0n };
  const balloon = min(agreement.balloon, principal + owed.waiting);
  const sized = isLevel ? all : all.map(() => 0n);
  const excess = lastOf(exact, owed, sized.slice(0, costs.length), each) - balloon - each;
  const isFar = sizedOver > 0 ? excess < 0n : abs(excess) * LAST_WITHIN > each;
  if (mayRise && isFar) return risingSizesOf(exact, owed, sized, balloon, costs.length);
  return [...Array<bigint>(costs.length - 1).fill(each), last];
}

/**
 * Gives the sizes with which the next instalment is the `wanted` one, unless that leaves a last one of
 * more than twice as much, or none. `bearing` is the principal that costs interest, overdue or not.
 */
export function keptSizesOf(
  { method, balloon }: Agreement,
  exact: ExactInterest,
  balance: Balance,
  costs: readonly bigint[],
  wanted: bigint,
  bearing: bigint,
): bigint[] | null {
  if (wanted === 0n) return null;
  const isLevel = method === 'equal-instalments';
  const each = isLevel ? wanted : wanted - exact.round(bearing * costs[0]!);
  const last = lastOf(exact, balance, isLevel ? costs : costs.map(() => 0n), each);
  const fits = each > 0n && last > 0n && last <= 2n * each + balloon;
  return fits ? [...Array<bigint>(costs.length - 1).fill(each), last] : null;
}

/** `all` has the costs of the periods over which the instalment is sized. */
function equalSizesOf(
  agreement: Agreement,
  exact: ExactInterest,
  whole: Balance,
  costs: readonly bigint[],
  all: readonly bigint[],
): { each: bigint; last: bigint } {
  const { principal } = whole;
  const { sizedOver, method } = agreement;
  const rounding = agreement.rounding === 'nearest' ? 'nearest' : 'even';
  const balloon = min(agreement.balloon, principal);
  const periods = BigInt(all.length);
  if (method === 'equal-principal') {
    const each = divide(principal - balloon, periods, rounding);
    return { each, last: principal - min(principal, each * BigInt(costs.length - 1)) };
  }
  const { growth, sum, scale } = annuityOf(all, exact.unit);
  const balance = whole.isSpread ? whole : { principal, waiting: 0n, carried: 0n };
  // Interest that is owed already is paid with the first instalment, as if it were that period's.
  const owed = (balance.waiting * exact.unit + balance.carried) * growth;
  const grown = principal * growth + owed / (exact.unit + all[0]!);
  let each = divide(max(0n, grown - balloon * scale), sum, rounding);
  const excessOf = (size: bigint) => lastOf(exact, balance, costs, size) - balloon - size;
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
 * Over many periods, one minor unit in each instalment can outweigh the last one, so no single size
 * need fit. Here each is the largest that, if kept to the end, leaves the last at least as large.
 */
function risingSizesOf(
  exact: ExactInterest,
  balance: Balance,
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

/** Gives the largest number that passes a test. `least` passes it, as do all up to the answer. */
function largest(least: bigint, passes: (value: bigint) => boolean): bigint {
  let [found, step] = [least, 1n];
  for (; passes(found + step); step *= 2n) found += step;
  for (step /= 2n; step > 0n; step /= 2n) if (passes(found + step)) found += step;
  return found;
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
  balance: Balance,
  costs: readonly bigint[],
  size: bigint,
): bigint {
  const { principal, waiting, carried } = balanceAfter(exact, balance, costs.slice(0, -1), size);
  return principal + waiting + exact.round(principal * costs.at(-1)! + carried);
}

/** Gives what is left after instalments of this size in periods with these costs. */
export function balanceAfter(
  exact: ExactInterest,
  { principal, waiting, carried }: Balance,
  costs: readonly bigint[],
  size: bigint,
): Balance {
  for (const cost of costs) {
    const parts = principal * cost + carried;
    carried = exact.carried(parts);
    waiting += exact.round(parts);
    const interest = min(waiting, size);
    waiting -= interest;
    principal -= min(principal, size - interest);
  }
  return { principal, waiting, carried };
}

function abs(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function gcd(a: bigint, b: bigint): bigint {
  return b === 0n ? a : gcd(b, a % b);
}
