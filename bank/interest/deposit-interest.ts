import { type Day, partsOf } from '../basics/dates.ts';
import { EXACT_UNIT, type PrincipalHistory } from './accrual.ts';
import { partsBetween } from './day-count.ts';
import type { DepositRules, Tier } from './deposit-rules.ts';
import { type DepositContract, termOn } from './deposit-term.ts';
import { type DueTiming, dueDay, indexOn } from './periods.ts';
import { divide, type Terms, termsOn } from './terms.ts';

/**
 * A deposit product's rules and rates on one day. `length` is that day's year fraction, in
 * 1/YEAR_PARTS of a year.
 */
interface ProductDay {
  readonly rules: DepositRules;
  /**
   * The rate tiers, ascending by balance. The first is the product's base rate, for balances above
   * 0.
   */
  readonly tiers: readonly Tier[];
  readonly length: bigint;
}

const MONTHS = { monthly: 1, quarterly: 3, yearly: 12 } as const;
const ANY_PERIOD = { start: 0, end: 0, months: 0, isLast: false };
const MILLION = 1_000_000n;
/**
 * Cache of a deposit product's rules and rates by product and day, for each list of terms.
 * End-of-day processing needs the same few days for every deposit.
 */
const DAY_CACHE = new WeakMap<readonly Terms[], Map<number, ProductDay>>();
const DAYS_END = 2 ** 21;

function productDay(all: readonly Terms[], product: number, day: Day): ProductDay {
  const cache = DAY_CACHE.get(all) ?? new Map<number, ProductDay>();
  const key = product * DAYS_END + day;
  if (!cache.has(key)) {
    const { rate, dayCount, deposit: rules } = termsOn(all, product, day)!;
    const length = BigInt(partsBetween(dayCount, ANY_PERIOD, day, day + 1));
    const tiers = [{ above: 0n, rate }, ...rules!.tiers];
    DAY_CACHE.set(all, cache.set(key, { rules: rules!, tiers, length }));
  }
  return cache.get(key)!;
}

/**
 * Splits a deposit's closing balance into the slices that earn different rates on `day`. Each comes
 * with the day's interest on 1 minor unit, in fractions of a minor unit.
 */
function slicesOf(
  terms: readonly Terms[],
  { product, firstDay, maturity, fixedRate }: DepositContract,
  balance: bigint,
  day: Day,
): [amount: bigint, parts: bigint][] {
  if (day < firstDay || day >= (maturity ?? Number.POSITIVE_INFINITY)) return [];
  const { rules, tiers, length } = productDay(terms, product, day);
  const positive = balance > 0n ? balance : 0n;
  if (fixedRate !== null || !rules.bands)
    return [[positive, BigInt(fixedRate ?? tierOf(tiers, balance).rate) * length]];
  return bandsOf(tiers, positive).map(([amount, rate]) => [amount, rate * length]);
}

function bandsOf(tiers: readonly Tier[], balance: bigint): [amount: bigint, rate: bigint][] {
  return tiers.map(({ above, rate }, i) => {
    const top = tiers[i + 1]?.above ?? balance;
    const amount = (balance < top ? balance : top) - above;
    return [amount > 0n ? amount : 0n, BigInt(rate)];
  });
}

/** Returns the highest rate tier that `balance` exceeds, or the first tier if it exceeds none. */
export function tierOf(tiers: readonly Tier[], balance: bigint): Tier {
  return tiers.findLast(({ above }) => balance > above) ?? tiers[0]!;
}

/**
 * Returns a deposit product's yearly rate for a balance of `amount` on `day`, in millionths. If
 * each slice of the balance earns its own tier's rate, it is their weighted mean, rounded down.
 */
export function rateOf(terms: readonly Terms[], product: number, amount: bigint, day: Day): number {
  const { rules, tiers } = productDay(terms, product, day);
  if (!rules.bands || amount <= 0n) return tierOf(tiers, amount).rate;
  const yearly = bandsOf(tiers, amount).reduce((sum, [slice, rate]) => sum + slice * rate, 0n);
  return Number(yearly / amount);
}

/**
 * Returns a term deposit's contract as it applies on `day`, after any automatic renewals. A fixed
 * rate renews at the product's rate for `amount` on the day of the renewal.
 */
export function contractOn(
  terms: readonly Terms[],
  contract: DepositContract,
  amount: bigint,
  day: Day,
): DepositContract {
  if (contract.renew === undefined) return contract;
  const { start, maturity, isRenewed } = termOn(contract, day);
  if (!isRenewed) return contract;
  const { product } = contract;
  const fixedRate = contract.fixedRate === null ? null : rateOf(terms, product, amount, start);
  return { product, firstDay: start, maturity, fixedRate };
}

/**
 * Returns the interest that end-of-day processing accrues for a deposit for one day, in fixed-point
 * fractions of a minor unit. It depends only on the booked `balance`, which also stands in for the
 * amount with which a term deposit renewed.
 */
export function accruedOn(
  terms: readonly Terms[],
  contract: DepositContract,
  balance: bigint,
  day: Day,
): bigint {
  return slicesOf(terms, contractOn(terms, contract, balance, day), balance, day).reduce(
    (sum, [amount, exact]) => sum + amount * exact,
    0n,
  );
}

/**
 * Returns the interest that end-of-day processing accrues for a deposit over the days `first` to
 * `last`, on each day's booked balance, in fixed-point fractions of a minor unit.
 */
export function accruedOver(
  terms: readonly Terms[],
  contract: DepositContract,
  principal: PrincipalHistory,
  first: Day,
  last: Day,
): bigint {
  return balancesOf(principal, 'day', first, last).reduce(
    (sum, balance, i) => sum + accruedOn(terms, contract, balance, first + i),
    0n,
  );
}

/**
 * Returns the interest that a depositor earns from `first` to `last`, within one term, in
 * fixed-point fractions of a minor unit. It includes `brought`, the accrued interest with which the
 * deposit was imported. Credited interest earns from the day after its period, however late it was
 * booked. If slices of the balance earn different rates, each slice's interest compounds at its own
 * rate. Compound interest is rounded down to whole fractions each day.
 */
export function earnedOver(
  terms: readonly Terms[],
  contract: DepositContract,
  principal: PrincipalHistory,
  first: Day,
  last: Day,
  brought = 0n,
): bigint {
  const earned = [brought];
  let earning: readonly bigint[] = [];
  for (const [i, balance] of balancesOf(principal, 'countsFrom', first, last).entries()) {
    const day = first + i;
    const { compound } = productDay(terms, contract.product, day).rules;
    if (compound === 'daily' || (compound === 'monthly' && partsOf(day).date === 1))
      earning = [...earned];
    else if (compound === 'monthly' && i === 0 && brought > 0n)
      earning = [beforeMonth(terms, contract, balance, brought, day)];
    const slices = slicesOf(terms, contract, balance, day);
    // The product's new terms may have fewer rate bands than have earned interest so far. The extra
    // ones compound at the last band's rate.
    for (
      let band = 0;
      slices.length > 0 && band < Math.max(slices.length, earning.length);
      band += 1
    ) {
      const [amount, exact] = slices[band] ?? [0n, slices.at(-1)![1]];
      earned[band] =
        (earned[band] ?? 0n) + amount * exact + ((earning[band] ?? 0n) * exact) / EXACT_UNIT;
    }
  }
  return earned.reduce((sum, exact) => sum + exact, 0n);
}

/**
 * For monthly compounding of an imported deposit: estimates how much of the interest `accrued` by
 * the start of `day` was earned before that month, assuming that day's rate. Both are in
 * fixed-point fractions of a minor unit.
 */
function beforeMonth(
  terms: readonly Terms[],
  contract: DepositContract,
  balance: bigint,
  accrued: bigint,
  day: Day,
): bigint {
  if (balance <= 0n) return 0n;
  const month = accruedOn(terms, contract, balance, day) * BigInt(partsOf(day).date - 1);
  const whole = balance * EXACT_UNIT;
  return accrued > month ? ((accrued - month) * whole) / (whole + month) : 0n;
}

function balancesOf(
  { opening, movements }: PrincipalHistory,
  by: 'day' | 'countsFrom',
  first: Day,
  last: Day,
): bigint[] {
  const balances = Array<bigint>(Math.max(0, last - first + 1)).fill(0n);
  for (const movement of movements) {
    const at = Math.max(0, movement[by] - first);
    if (at < balances.length) balances[at]! += movement.amount;
  }
  let balance = opening;
  return balances.map((change) => (balance += change));
}

/**
 * Returns the withholding tax on `gross` interest, followed by each surcharge on the tax.
 * Surcharges are rounded down, and capped so that the total never exceeds `gross`.
 */
export function taxesOn(gross: bigint, { tax, surcharges }: DepositRules): bigint[] {
  const taxes = [divide(gross * BigInt(tax), MILLION, 'even')];
  let left = gross - taxes[0]!;
  for (const rate of surcharges) {
    const whole = (taxes[0]! * BigInt(rate)) / MILLION;
    taxes.push(whole < left ? whole : left);
    left -= taxes.at(-1)!;
  }
  return taxes;
}

/**
 * Returns the next day after `day` on which a deposit's interest is posted. Savings follow the
 * calendar, and a term deposit counts months from the start of its term.
 */
export function postingDayAfter(contract: DepositContract, { post }: DepositRules, day: Day): Day {
  const term = termOn(contract, day);
  const end = term.maturity ?? Number.POSITIVE_INFINITY;
  if (post === 'maturity') return end;
  const start = term.maturity === null ? 0 : term.start;
  const timing: DueTiming = { ...term, start, count: 0, every: MONTHS[post], step: 'months' };
  return Math.min(dueDay(timing, indexOn(timing, day) + 1), end);
}

export function isPostingDay(contract: DepositContract, rules: DepositRules, day: Day): boolean {
  if (day === contract.firstDay) return contract.isDueAtImport ?? false;
  return day > contract.firstDay && postingDayAfter(contract, rules, day - 1) === day;
}
