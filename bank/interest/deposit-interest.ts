import { type Day, partsOf } from '../basics/dates.ts';
import { divide, type Principal, UNIT_PARTS } from './accrual.ts';
import { partsBetween } from './day-count.ts';
import type { DepositRules, Tier } from './deposit-rules.ts';
import { type DepositContract, termOn } from './deposit-term.ts';
import { dueDay, indexOn, type Timing } from './periods.ts';
import { type Terms, termsOn } from './terms.ts';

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
  return bandsOf(tiers, positive).map(([amount, rate]) => [amount, rate * length]);
}

function bandsOf(tiers: readonly Tier[], balance: bigint): [amount: bigint, rate: bigint][] {
  return tiers.map(({ above, rate }, i) => {
    const top = tiers[i + 1]?.above ?? balance;
    const amount = (balance < top ? balance : top) - above;
    return [amount > 0n ? amount : 0n, BigInt(rate)];
  });
}

/** The first tier also stands for a balance of 0 or less. */
export function tierOf(tiers: readonly Tier[], balance: bigint): Tier {
  return tiers.findLast(({ above }) => balance > above) ?? tiers[0]!;
}

/** Gives the product's yearly rate for an amount on a day. With bands it is their mean, rounded down. */
export function rateOf(terms: readonly Terms[], product: number, amount: bigint, day: Day): number {
  const { rules, tiers } = productDay(terms, product, day);
  if (!rules.bands || amount <= 0n) return tierOf(tiers, amount).rate;
  const yearly = bandsOf(tiers, amount).reduce((sum, [slice, rate]) => sum + slice * rate, 0n);
  return Number(yearly / amount);
}

/** Gives the term that has a day as a contract of its own. A renewal fixes the product's rate for `amount`. */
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
 * Gives the parts that a day's total has for a deposit. It knows only the balance that is posted, and takes
 * that for the amount with which a term has renewed.
 */
export function accruedOn(
  terms: readonly Terms[],
  contract: DepositContract,
  balance: bigint,
  day: Day,
): bigint {
  return slicesOf(terms, contractOn(terms, contract, balance, day), balance, day).reduce(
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
 * Gives the parts that a deposit earns on these days of one term, with those that an import has `brought`.
 * A posting counts from the day after its period, however late it was booked. With bands, what a band has
 * earned goes on earning that band's rate. Interest on interest is rounded down to whole parts each day.
 */
export function earnedOver(
  terms: readonly Terms[],
  contract: DepositContract,
  principal: Principal,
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

/** Gives those of the parts `accrued` by a day's morning that were earned before its month, at that day's rate. */
function beforeMonth(
  terms: readonly Terms[],
  contract: DepositContract,
  balance: bigint,
  accrued: bigint,
  day: Day,
): bigint {
  if (balance <= 0n) return 0n;
  const month = accruedOn(terms, contract, balance, day) * BigInt(partsOf(day).date - 1);
  const whole = balance * UNIT_PARTS;
  return accrued > month ? ((accrued - month) * whole) / (whole + month) : 0n;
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

/**
 * Gives the day on which the period that has `day` is posted. Savings are posted by the calendar, and a
 * term deposit by the months since its term began.
 */
export function postingDayAfter(contract: DepositContract, { post }: DepositRules, day: Day): Day {
  const term = termOn(contract, day);
  const end = term.maturity ?? Number.POSITIVE_INFINITY;
  if (post === 'maturity') return end;
  const start = term.maturity === null ? 0 : term.start;
  const timing: Timing = { ...term, start, count: 0, every: MONTHS[post], step: 'months' };
  return Math.min(dueDay(timing, indexOn(timing, day) + 1), end);
}

export function isPostingDay(contract: DepositContract, rules: DepositRules, day: Day): boolean {
  return day > contract.firstDay && postingDayAfter(contract, rules, day - 1) === day;
}
