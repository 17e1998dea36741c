import { pack, unpack } from '../basics/bits.ts';

/**
 * How often a deposit's interest can be credited. The index is stored, as is that of
 * `COMPOUNDINGS`, so never reorder either list.
 */
export const POSTINGS = ['monthly', 'quarterly', 'yearly', 'maturity'] as const;
export const COMPOUNDINGS = ['posted', 'daily', 'monthly'] as const;
/**
 * The day counts allowed for deposits: those in which a day's year fraction does not depend on the
 * interest period.
 */
export const DEPOSIT_DAY_COUNTS = [
  'ACT/360',
  'ACT/365',
  'ACT/ACT',
  'ACT/ACT-END',
  '30E/360',
] as const;

/**
 * A rate tier of a deposit product: the yearly `rate`, in millionths, for balances over `above`
 * minor units.
 */
export interface Tier {
  readonly above: bigint;
  readonly rate: number;
}

/** The penalty for closing a term deposit early, which is the sum of these components. */
export interface PenaltyRule {
  /** Charges this number of days' simple interest on the amount with which the term began. */
  readonly days: number;
  /** Charges this ratio, in millionths, of the amount with which the term began. */
  readonly ofAmount: number;
  /** Charges this ratio, in millionths, of the interest that the term has earned before tax. */
  readonly ofInterest: number;
  readonly fee: bigint;
  /**
   * True to cap the penalty at the term's interest after tax, so that it never reduces the
   * principal.
   */
  readonly sparesPrincipal: boolean;
}

/** The terms that only deposit products have. The rate of the lowest tier is in `Terms.rate`. */
export interface DepositRules {
  /**
   * Account codes for the deposits, their accrued interest, the interest expense and the
   * withholding tax. `tax` is 0 if there is none.
   */
  readonly codes: Readonly<Record<'deposit' | 'accrued' | 'expense' | 'tax', number>>;
  readonly post: (typeof POSTINGS)[number];
  /**
   * When interest starts to earn interest: once it is posted, from the next day, or from the next
   * month.
   */
  readonly compound: (typeof COMPOUNDINGS)[number];
  /** True if interest is paid to the current account instead of being added to the deposit. */
  readonly payOut: boolean;
  /** The rate tiers above the product's base rate, ascending by `above`. */
  readonly tiers: readonly Tier[];
  /**
   * True if each slice of the balance earns its own tier's rate. False if the whole balance earns
   * the rate of the highest tier reached.
   */
  readonly bands: boolean;
  /** Withholding tax rate on posted interest, in millionths. */
  readonly tax: number;
  /** Surcharges withheld on top of the tax, each in millionths of the tax. */
  readonly surcharges: readonly number[];
  readonly penalty?: PenaltyRule;
}

/**
 * User data of one of the transfers of 0 that store a deposit product's rules. `userData32` says
 * what it holds (general rules, a rate tier, a surcharge or the penalty), and `userData128` has the
 * packed values.
 */
interface RuleRecord {
  readonly userData32: number;
  readonly userData128: bigint;
}

const RecordKind = { rules: 0, tier: 1, surcharge: 2, penalty: 3 } as const;
const FIELDS = {
  deposit: 16,
  accrued: 16,
  expense: 16,
  tax: 16,
  post: 4,
  compound: 4,
  payOut: 1,
  bands: 1,
  taxRate: 24,
} as const;
const RATE_BITS = 24n;
/**
 * Bit layout of a term deposit's stored penalty for early closure. Its fixed fee is in the bits
 * above, from `FEE_SHIFT` on.
 */
const PENALTY_FIELDS = { days: 14, ofAmount: 20, ofInterest: 20, sparesPrincipal: 1 } as const;
const FEE_SHIFT = 55n;

export function recordsOfRules(rules: DepositRules): RuleRecord[] {
  const first = pack(FIELDS, {
    ...rules,
    ...rules.codes,
    post: POSTINGS.indexOf(rules.post),
    compound: COMPOUNDINGS.indexOf(rules.compound),
    taxRate: rules.tax,
  });
  return [
    { userData32: RecordKind.rules, userData128: first },
    ...rules.tiers.map(({ above, rate }) => ({
      userData32: RecordKind.tier,
      userData128: (above << RATE_BITS) | BigInt(rate),
    })),
    ...rules.surcharges.map((rate) => ({
      userData32: RecordKind.surcharge,
      userData128: BigInt(rate),
    })),
    ...(rules.penalty ? [rules.penalty] : []).map((rule) => ({
      userData32: RecordKind.penalty,
      userData128: (rule.fee << FEE_SHIFT) | pack(PENALTY_FIELDS, rule),
    })),
  ];
}

export function rulesIn(records: readonly RuleRecord[]): DepositRules {
  const { post, compound, payOut, bands, taxRate, ...codes } = unpack(
    FIELDS,
    records[0]!.userData128,
  );
  const values = (kind: number) =>
    records.filter(({ userData32 }) => userData32 === kind).map(({ userData128 }) => userData128);
  const [penalty] = values(RecordKind.penalty).map(penaltyIn);
  return {
    codes,
    post: POSTINGS[post]!,
    compound: COMPOUNDINGS[compound]!,
    payOut: payOut !== 0,
    tiers: values(RecordKind.tier).map((value) => ({
      above: value >> RATE_BITS,
      rate: Number(BigInt.asUintN(Number(RATE_BITS), value)),
    })),
    bands: bands !== 0,
    tax: taxRate,
    surcharges: values(RecordKind.surcharge).map(Number),
    ...(penalty && { penalty }),
  };
}

function penaltyIn(value: bigint): PenaltyRule {
  const { sparesPrincipal, ...rule } = unpack(PENALTY_FIELDS, value);
  return { ...rule, fee: value >> FEE_SHIFT, sparesPrincipal: sparesPrincipal !== 0 };
}
