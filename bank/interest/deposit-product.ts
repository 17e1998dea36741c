import { isDeepStrictEqual } from 'node:util';
import { blockAccount } from '../../client/index.ts';
import { BankError } from '../basics/error.ts';
import { DEPOSIT_DAY_COUNTS } from './deposit-rules.ts';
import { RATE_MAX, type Terms } from './terms.ts';

export const TIERS_MAX = 16;
export const SURCHARGES_MAX = 4;
const ALL = 1_000_000;
/** The fields of a deposit product that later terms can't change. */
const IMMUTABLE = ['codes', 'post', 'compound', 'payOut', 'dayCount', 'rounding'] as const;

/**
 * Default name and required class of each account code that a deposit product names, by its role.
 */
export const CODE_ROLES = {
  deposit: ['Deposits', 'liability'],
  accrued: ['Accrued interest payable', 'liability'],
  expense: ['Interest expense', 'expense'],
  tax: ['Withholding tax payable', 'liability'],
} as const;
export type CodeRole = keyof typeof CODE_ROLES;

/** Returns the account codes that the deposit products in `terms` use, each with its role. */
export function codesIn(terms: readonly Terms[]): [role: CodeRole, code: number][] {
  return terms.flatMap(({ deposit }) =>
    (Object.entries(deposit?.codes ?? {}) as [CodeRole, number][]).filter(([, code]) => code !== 0),
  );
}

/**
 * Validates a deposit product's terms. Throws `bad_input` naming the first invalid field, prefixed
 * with `path`.
 */
export function assertRules(path: string, { rate, dayCount, deposit }: Terms): void {
  const { tiers, tax, surcharges, codes, penalty } = deposit!;
  const refuse = (text: string) => new BankError('bad_input', `${path}${text}`);
  const isRate = (value: number, max: number) =>
    Number.isInteger(value) && value >= 0 && value <= max;
  if (!isRate(rate, RATE_MAX)) throw refuse('rate: must be 0% to 1000% for a deposit');
  if (!DEPOSIT_DAY_COUNTS.some((one) => one === dayCount))
    throw refuse(`dayCount: must be one of ${DEPOSIT_DAY_COUNTS.join(', ')} for a deposit`);
  if (tiers.length > TIERS_MAX) throw refuse(`tiers: at most ${TIERS_MAX}`);
  for (const [i, tier] of tiers.entries()) {
    if (tier.above <= (tiers[i - 1]?.above ?? 0n) || tier.above > 10n ** 30n)
      throw refuse(
        `tiers.${i}.above: must be above ${i === 0 ? '0, where the base rate applies' : "the previous tier's amount"}, and at most 10^30 minor units; list the tiers from the lowest balance up`,
      );
    if (!isRate(tier.rate, RATE_MAX)) throw refuse(`tiers.${i}.rate: must be 0% to 1000%`);
  }
  if (!isRate(tax, ALL)) throw refuse('tax: must be 0% to 100%');
  if (surcharges.length > SURCHARGES_MAX || !surcharges.every((one) => isRate(one, ALL)))
    throw refuse(`surcharges: at most ${SURCHARGES_MAX}, each 0% to 100% of the tax`);
  for (const share of ['ofAmount', 'ofInterest'] as const)
    if (!isRate(penalty?.[share] ?? 0, ALL)) throw refuse(`penalty.${share}: must be 0% to 100%`);
  if (penalty && (penalty.fee < 0n || penalty.fee > 10n ** 21n))
    throw refuse('penalty.fee: must be 0 to 10^21 minor units');
  for (const [role, code] of Object.entries(codes))
    if (code === blockAccount(1).code)
      throw refuse(`codes.${role}: ${code} is the code of blocks; take another`);
  if (tax > 0 && codes.tax === 0)
    throw refuse('codes.tax: missing; name the account code to which the tax goes');
}

/**
 * Throws `terms_differ` unless a product's new `terms` are compatible with all `others`. A product
 * can't switch between loans and deposits, a deposit product keeps its account codes and posting
 * rules, and an account code has only one role.
 */
export function assertFits(path: string, terms: Terms, others: readonly Terms[]): void {
  const { product, deposit } = terms;
  const refuse = (text: string) => new BankError('terms_differ', `${path}${text}`);
  for (const other of others.filter((one) => one.product === product)) {
    if ((deposit === undefined) !== (other.deposit === undefined))
      throw refuse(
        `product: ${deposit ? 'loans' : 'deposits'} use the number ${product}; take another`,
      );
    if (deposit === undefined) continue;
    // A product may get its tax code later, but can't change it.
    const anyTax = deposit.codes.tax || other.deposit!.codes.tax;
    const lastingOf = (one: Terms) => {
      const { codes } = one.deposit!;
      return { ...one, ...one.deposit, codes: { ...codes, tax: codes.tax || anyTax } };
    };
    const [ours, theirs] = [lastingOf(terms), lastingOf(other)];
    const field = IMMUTABLE.find((one) => !isDeepStrictEqual(ours[one], theirs[one]));
    if (field !== undefined)
      throw refuse(
        `${field}: differs from the other terms of product ${product}; only rates, tiers, tax, penalty and days of grace can change, so take a new product`,
      );
  }
  const known = codesIn([terms, ...others]);
  for (const [role, code] of codesIn([terms])) {
    const rival = known.find((one) => one[1] === code && one[0] !== role);
    if (rival !== undefined)
      throw refuse(`codes.${role}: ${code} is also used for ${rival[0]}; take another code`);
  }
}

/**
 * Whether any deposit product got its account code for withholding tax later than its first terms.
 * Release 0.4.0 could miss such a code, and must then be locked out.
 */
export function gainsTaxCode(all: readonly Terms[]): boolean {
  const taxed = new Set(all.filter(({ deposit }) => deposit?.codes.tax).map((one) => one.product));
  return all.some(({ product, deposit }) => deposit?.codes.tax === 0 && taxed.has(product));
}
