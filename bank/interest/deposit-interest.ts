import { type Day, partsOf } from '../basics/dates.ts';
import { divide, type Principal, UNIT_PARTS } from './accrual.ts';
import { partsBetween } from './day-count.ts';
import type { DepositRules, Tier } from './deposit-rules.ts';
import { dueDay, indexOn, isDueOn, type Timing } from './periods.ts';
import { type Terms, termsOn } from './terms.ts';

/** What a deposit was opened with. */
export interface DepositContract {
  readonly product: number;
  /** This is the first day that earns interest. */
  readonly firstDay: Day;
  /** A term deposit is paid out on this day, which earns nothing. Savings have null. */
  readonly maturity: Day | null;
  /** The deposit has this yearly rate, in millionths, in place of its product's rates. */
  readonly fixedRate: number | null;
}

/** A product has these rules on a day, whose length is in parts of a year. */
interface ProductDay {
  readonly rules: DepositRules;
  /** The first is for a balance above 0. */
  readonly tiers: readonly Tier[];
  readonly length: bigint;
}

const MONTHS = { monthly: 1, quarterly: 3, yearly: 12 } as const;
const ANY_PERIOD = { start: 0, end: 0, months: 0, isLast: false };
const MILLION = 1_000_000n;
/** The day's work asks for the same few days for every deposit. */
const KNOWN_DAYS = new WeakMap<readonly Terms[], Map<number, ProductDay>>();
const DAYS_END = 2 ** 21;

function productDay(all: readonly Terms[], product: number, day: Day): ProductDay {
  const known = KNOWN_DAYS.get(all) ?? new Map<number, ProductDay>();
  const key = product * DAYS_END + day;
  if (!known.has(key)) {
    const { rate, dayCount, deposit: rules } = termsOn(all, product, day)!;
    const length = BigInt(partsBetween(dayCount, ANY_PERIOD, day, day + 1));
    const tiers = [{ above: 0n, rate }, ...rules!.tiers];
    KNOWN_DAYS.set(all, known.set(key, { rules: rules!, tiers, length }));
  }
  return known.get(key)!;
}

/** Gives the slices of a balance at the end of a day, each with what a minor unit of it earns in parts. */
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
  return tiers.map(({ above, rate }, i) => {
    const top = tiers[i + 1]?.above ?? positive;
    const amount = (positive < top ? positive : top) - above;
    return [amount > 0n ? amount : 0n, BigInt(rate) * length];
  });
}

/** The first tier also stands for a balance of 0 or less. */
export function tierOf(tiers: readonly Tier[], balance: bigint): Tier {
  return tiers.findLast(({ above }) => balance > above) ?? tiers[0]!;
}

/** Gives the parts that a day's total has for a deposit. It knows only the balance that is posted. */
export function accruedOn(
  terms: readonly Terms[],
  contract: DepositContract,
  balance: bigint,
  day: Day,
): bigint {
  return slicesOf(terms, contract, balance, day).reduce(
    (sum, [amount, parts]) => sum + amount * parts,
    0n,
  );
}

/** Gives the parts that the totals of these days have for a deposit. */
export function accruedOver(
  terms: readonly Terms[],
  contract: DepositContract,
  principal: Principal,
  first: Day,
  last: Day,
): bigint {
  return balancesOf(principal, 'day', first, last).reduce(
    (sum, balance, i) => sum + accruedOn(terms, contract, balance, first + i),
    0n,
  );
}

/**
 * Gives the parts that a deposit earns on these days, with nothing unposted before them. A posting
 * counts from the day after its period, however late it was booked. With bands, what a band has earned
 * goes on earning that band's rate. Interest on interest is rounded down to whole parts each day.
 */
export function earnedOver(
  terms: readonly Terms[],
  contract: DepositContract,
  principal: Principal,
  first: Day,
  last: Day,
): bigint {
  const earned: bigint[] = [];
  let earning: readonly bigint[] = [];
  for (const [i, balance] of balancesOf(principal, 'countsFrom', first, last).entries()) {
    const day = first + i;
    const { compound } = productDay(terms, contract.product, day).rules;
    if (compound === 'daily' || (compound === 'monthly' && partsOf(day).date === 1))
      earning = [...earned];
    const slices = slicesOf(terms, contract, balance, day);
    // New terms may have fewer bands.
    for (
      let band = 0;
      slices.length > 0 && band < Math.max(slices.length, earning.length);
      band += 1
    ) {
      const [amount, parts] = slices[band] ?? [0n, slices.at(-1)![1]];
      earned[band] =
        (earned[band] ?? 0n) + amount * parts + ((earning[band] ?? 0n) * parts) / UNIT_PARTS;
    }
  }
  return earned.reduce((sum, parts) => sum + parts, 0n);
}

function balancesOf(
  { opening, movements }: Principal,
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

/** Gives the tax and then each surcharge on it. A surcharge is rounded down, and none takes more than is left. */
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

/** Savings are posted by the calendar, and a term deposit by the months since its first day. */
function timingOf({ firstDay, maturity }: DepositContract, { post }: DepositRules): Timing | null {
  if (post === 'maturity') return null;
  return { start: maturity === null ? 0 : firstDay, count: 0, every: MONTHS[post], step: 'months' };
}

/** Gives the day on which the period that has `day` is posted. */
export function postingDayAfter(contract: DepositContract, rules: DepositRules, day: Day): Day {
  const timing = timingOf(contract, rules);
  const next =
    timing === null ? Number.POSITIVE_INFINITY : dueDay(timing, indexOn(timing, day) + 1);
  return Math.min(next, contract.maturity ?? next);
}

export function isPostingDay(contract: DepositContract, rules: DepositRules, day: Day): boolean {
  if (contract.maturity !== null && day >= contract.maturity) return day === contract.maturity;
  const timing = timingOf(contract, rules);
  return timing !== null && day > contract.firstDay && isDueOn(timing, day);
}
