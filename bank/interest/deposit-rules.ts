import { pack, unpack } from '../basics/bits.ts';

/** The diary keeps the places in these lists. */
export const POSTINGS = ['monthly', 'quarterly', 'yearly', 'maturity'] as const;
export const COMPOUNDINGS = ['posted', 'daily', 'monthly'] as const;
/** The length of a day must not depend on the period that it lies in. */
export const DEPOSIT_DAY_COUNTS = [
  'ACT/360',
  'ACT/365',
  'ACT/ACT',
  'ACT/ACT-END',
  '30E/360',
] as const;

/** A balance above this amount earns this yearly rate, in millionths. */
export interface Tier {
  readonly above: bigint;
  readonly rate: number;
}

/** Closing a term deposit early costs the sum of these. Shares are in millionths. */
export interface PenaltyRule {
  /** The simple interest of so many days on the amount with which the term began. */
  readonly days: number;
  /** A share of that amount. */
  readonly ofAmount: number;
  /** A share of the interest that the term has earned, before tax. */
  readonly ofInterest: number;
  readonly fee: bigint;
  /** The penalty is at most the term's interest after tax. */
  readonly sparesPrincipal: boolean;
}

/** The terms of a deposit product have these beside their rate, which is that of the lowest tier. */
export interface DepositRules {
  /** The deposits, their accrued interest, its expense and the tax have these account codes. `tax` may be 0. */
  readonly codes: Readonly<Record<'deposit' | 'accrued' | 'expense' | 'tax', number>>;
  readonly post: (typeof POSTINGS)[number];
  /** Interest earns interest once it is posted, from the next day on, or from the next month on. */
  readonly compound: (typeof COMPOUNDINGS)[number];
  /** Interest goes to the current account instead of the deposit. */
  readonly payOut: boolean;
  /** These ascend by `above`. */
  readonly tiers: readonly Tier[];
  /** Each slice of the balance earns its own tier's rate. Otherwise all of it earns that of the highest. */
  readonly bands: boolean;
  /** This many millionths of posted interest are withheld. */
  readonly tax: number;
  /** Each of these is withheld on top, in millionths of the tax. */
  readonly surcharges: readonly number[];
  readonly penalty?: PenaltyRule;
}

/** A control record has this much of the rules. */
interface Part {
  readonly userData32: number;
  readonly userData128: bigint;
}

const PartKind = { rules: 0, tier: 1, surcharge: 2, penalty: 3 } as const;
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
/** The fee stands above these. */
const PENALTY_FIELDS = { days: 14, ofAmount: 20, ofInterest: 20, sparesPrincipal: 1 } as const;
const FEE_SHIFT = 55n;

export function partsOfRules(rules: DepositRules): Part[] {
  const first = pack(FIELDS, {
    ...rules,
    ...rules.codes,
    post: POSTINGS.indexOf(rules.post),
    compound: COMPOUNDINGS.indexOf(rules.compound),
    taxRate: rules.tax,
  });
  return [
    { userData32: PartKind.rules, userData128: first },
    ...rules.tiers.map(({ above, rate }) => ({
      userData32: PartKind.tier,
      userData128: (above << RATE_BITS) | BigInt(rate),
    })),
    ...rules.surcharges.map((rate) => ({
      userData32: PartKind.surcharge,
      userData128: BigInt(rate),
    })),
    ...(rules.penalty ? [rules.penalty] : []).map((rule) => ({
      userData32: PartKind.penalty,
      userData128: (rule.fee << FEE_SHIFT) | pack(PENALTY_FIELDS, rule),
    })),
  ];
}

export function rulesIn(parts: readonly Part[]): DepositRules {
  const { post, compound, payOut, bands, taxRate, ...codes } = unpack(
    FIELDS,
    parts[0]!.userData128,
  );
  const values = (kind: number) =>
    parts.filter(({ userData32 }) => userData32 === kind).map(({ userData128 }) => userData128);
  const [penalty] = values(PartKind.penalty).map(penaltyIn);
  return {
    codes,
    post: POSTINGS[post]!,
    compound: COMPOUNDINGS[compound]!,
    payOut: payOut !== 0,
    tiers: values(PartKind.tier).map((value) => ({
      above: value >> RATE_BITS,
      rate: Number(BigInt.asUintN(Number(RATE_BITS), value)),
    })),
    bands: bands !== 0,
    tax: taxRate,
    surcharges: values(PartKind.surcharge).map(Number),
    ...(penalty && { penalty }),
  };
}

function penaltyIn(value: bigint): PenaltyRule {
  const { sparesPrincipal, ...rule } = unpack(PENALTY_FIELDS, value);
  return { ...rule, fee: value >> FEE_SHIFT, sparesPrincipal: sparesPrincipal !== 0 };
}
