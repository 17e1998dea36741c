import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { formatAmount, type Ledger, noteProblem, parseAmount } from '../../client/index.ts';
import { type Day, formatDay, isTimeZone, parseDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { termsEntries } from '../control-records/entries.ts';
import { DAY_COUNTS, dayCountName } from '../interest/day-count.ts';
import { assertFits, assertRules, codesIn } from '../interest/deposit-product.ts';
import { COMPOUNDINGS, type PenaltyRule, POSTINGS } from '../interest/deposit-rules.ts';
import { formatRate, parsePercentage, parseRate } from '../interest/rate.ts';
import { DEBTS, EARLY, ROUNDINGS, type Terms } from '../interest/terms.ts';
import {
  assertClass,
  BANK_CHART,
  type ChartCode,
  CODE_CLASSES,
  isFixedCode,
  NEWER_CODES,
} from './chart.ts';
import { type WrittenTerms, withInherited } from './left-out.ts';

/**
 * A bank's configuration, parsed from the JSON file given to `evenkeel bank open`: its ledger,
 * calendar, products and chart of accounts.
 */
export interface Charter {
  readonly ledger: Ledger;
  readonly timeZone: string;
  readonly firstDay: Day;
  readonly terms: readonly Terms[];
  /**
   * For each entry of `terms`, the names of the fields that the configuration file omits. Those
   * keep the values that the product already has.
   */
  readonly leftOut?: ReadonlyMap<Terms, readonly string[]>;
  /** Account codes to add or rename. Codes that are not listed keep their names and classes. */
  readonly chart?: readonly ChartCode[];
}

const U32_MAX = 2 ** 32 - 1;
/**
 * Maximum number of product terms in one configuration file, counting each rate tier and tax
 * surcharge too, because all are stored in one atomic chain of transfers.
 */
const TERMS_MAX = 4_096;
const GRACE_DAYS_MAX = 9_999;
const LATE_FEE_MAX = 10n ** 22n;

/**
 * Maximum number of account codes in one configuration file, because they and their names are
 * stored in one atomic request.
 */
const CHART_CODES_MAX = 2_000;
const CODE_NAME_CHARACTERS_MAX = 70;

const codeSchema = z.strictObject({
  code: z.int().min(1).max(65_535),
  name: z.string().trim().min(1).max(CODE_NAME_CHARACTERS_MAX),
  class: z.enum(CODE_CLASSES),
});

const sharedTerms = {
  product: z.int().min(1).max(U32_MAX),
  from: z.string(),
  rate: z.string(),
  dayCount: z.string().transform(dayCountName).pipe(z.enum(DAY_COUNTS)),
};

const accountCode = codeSchema.shape.code;
const depositSchema = z.strictObject({
  kind: z.literal('deposit'),
  ...sharedTerms,
  rounding: z.enum(ROUNDINGS).default('even'),
  codes: z.strictObject({
    deposit: accountCode,
    accrued: accountCode,
    expense: accountCode,
    tax: accountCode.default(0),
  }),
  post: z.enum(POSTINGS),
  compound: z.enum(COMPOUNDINGS).default('posted'),
  payOut: z.boolean().default(false),
  tiers: z.array(z.strictObject({ above: z.string(), rate: z.string() })).default([]),
  bands: z.boolean().default(false),
  tax: z.string().default('0%'),
  surcharges: z.array(z.string()).default([]),
  graceDays: z.int().min(0).max(GRACE_DAYS_MAX).exactOptional(),
  penalty: z
    .strictObject({
      days: z.int().min(0).max(GRACE_DAYS_MAX).default(0),
      ofAmount: z.string().default('0%'),
      ofInterest: z.string().default('0%'),
      fee: z.string().default('0'),
      sparesPrincipal: z.boolean().default(false),
    })
    .exactOptional(),
});

const loanSchema = z.strictObject({
  kind: z.literal('loan').optional(),
  ...sharedTerms,
  rounding: z.enum(ROUNDINGS).default('carry'),
  repayment: z
    .array(z.enum(DEBTS))
    .refine(
      (order) => order.length === DEBTS.length && new Set(order).size === DEBTS.length,
      'must name fees, interest and principal once each',
    )
    .default([...DEBTS]),
  early: z.enum(EARLY).exactOptional(),
  graceDays: z.int().min(0).max(GRACE_DAYS_MAX).exactOptional(),
  penaltyRate: z.string().default('0%'),
  lateFee: z.string().default('0'),
  lateFeeDays: z.int().min(0).max(GRACE_DAYS_MAX).default(0),
  nonAccrualDays: z.int().min(0).max(GRACE_DAYS_MAX).default(0),
  unarrangedOverdrafts: z.boolean().default(false),
});

/**
 * Schema of one product's terms in the bank's configuration file. A field set to null is reset to
 * its default, whereas an omitted one keeps its value.
 */
const termsSchema = z.preprocess(
  (json) =>
    typeof json === 'object' && json !== null
      ? Object.fromEntries(Object.entries(json).filter(([, value]) => value !== null))
      : json,
  z.discriminatedUnion('kind', [loanSchema, depositSchema], 'must be loan or deposit'),
);

const charterSchema = z.strictObject({
  name: z.string().min(1),
  ledger: z.int().min(1).max(U32_MAX),
  scale: z.int().min(0).max(18),
  currency: z
    .string()
    .toUpperCase()
    .regex(/^[A-Z]{3}$/, 'must be an ISO 4217 code such as CNY')
    .optional(),
  timeZone: z.string().refine(isTimeZone, 'must be a time zone such as Asia/Shanghai'),
  firstDay: z.string(),
  terms: z.array(termsSchema).max(TERMS_MAX).default([]),
  chart: z.array(codeSchema).max(CHART_CODES_MAX).optional(),
});

/**
 * Validates and parses the JSON file of `evenkeel bank open`. Throws `bad_input` naming the first
 * invalid field.
 */
export function parseCharter(json: unknown): Charter {
  const parsed = charterSchema.safeParse(json);
  if (!parsed.success) {
    const { path, message } = parsed.error.issues[0]!;
    throw new BankError('bad_input', `${path.join('.') || 'the file'}: ${message}`);
  }
  const { name, ledger, scale, currency, timeZone, chart } = parsed.data;
  const firstDay = parseDay('firstDay', parsed.data.firstDay);
  const alone = parsed.data.terms.map((one, i) => termsIn(`terms.${i}.`, one, scale));
  const given = (json as { readonly terms: readonly object[] }).terms;
  const leftOut = alone.map((one, i) =>
    Object.keys(writtenOf(one, scale)).filter((key) => Reflect.get(given[i]!, key) === undefined),
  );
  const terms = inheritOmitted(alone, leftOut, [], scale);
  if (terms.flatMap(termsEntries).length > TERMS_MAX)
    throw new BankError(
      'bad_input',
      `terms: at most ${TERMS_MAX} with their tiers and surcharges; add them in several files`,
    );
  terms.forEach(({ product, from }, i) => {
    if (from < firstDay)
      throw new BankError(
        'bad_input',
        `terms.${i}.from: is before firstDay; take that day, or a later one`,
      );
    if (terms.findIndex((other) => other.product === product && other.from === from) < i)
      throw new BankError(
        'bad_input',
        `terms.${i}.from: product ${product} has other terms from that day; leave one out`,
      );
  });
  for (const [i, one] of terms.entries()) assertFits(`terms.${i}.`, one, terms.slice(0, i));
  chart?.forEach(checkCode);
  for (const [role, code] of codesIn(terms))
    assertClass(
      role,
      isFixedCode(code) ? BANK_CHART.get(code) : chart?.find((one) => one.code === code),
    );
  return {
    ledger: {
      number: ledger,
      currency: name,
      scale,
      ...(currency !== undefined && { currencyCode: currency }),
    },
    timeZone,
    firstDay,
    terms,
    leftOut: new Map(terms.map((one, i) => [one, leftOut[i]!])),
    ...(chart && { chart }),
  };
}

/**
 * Returns the requested terms with each omitted field (`leftOut`) inherited from the product's
 * preceding terms, stored or requested.
 */
export function inheritOmitted(
  wanted: readonly Terms[],
  leftOut: readonly (readonly string[])[],
  stored: readonly Terms[],
  scale: number,
): Terms[] {
  const written = (all: readonly Terms[]) => all.map((one) => writtenOf(one, scale));
  const before = written(wanted);
  return withInherited(before, leftOut, written(stored)).map((one, i) =>
    isDeepStrictEqual(one, before[i])
      ? wanted[i]!
      : termsIn(`terms.${i}.`, termsSchema.parse(one), scale),
  );
}

/**
 * Converts a product's terms back to their JSON form in the bank's configuration file. Add each new
 * field of that file here, so that later terms inherit it and its changes are reported.
 */
export function writtenOf(terms: Terms, scale: number): WrittenTerms {
  const { product, dayCount, rounding, deposit, late } = terms;
  const shared = { product, from: formatDay(terms.from), rate: formatRate(terms.rate), dayCount };
  if (deposit === undefined)
    return {
      ...{ ...shared, rounding, repayment: terms.repayment },
      early: terms.early ?? 'next',
      graceDays: terms.graceDays ?? null,
      penaltyRate: formatRate(late?.penaltyRate ?? 0),
      lateFee: formatAmount(late?.fee ?? 0n, scale),
      lateFeeDays: late?.feeDays ?? 0,
      nonAccrualDays: late?.nonAccrualDays ?? 0,
      unarrangedOverdrafts: terms.unarrangedOverdrafts ?? false,
    } satisfies Record<Exclude<keyof z.input<typeof loanSchema>, 'kind'>, unknown>;
  const { codes, post, compound, payOut, bands, penalty } = deposit;
  return {
    ...{ kind: 'deposit', ...shared, rounding, post, compound, payOut, bands },
    codes: { ...codes, tax: codes.tax || undefined },
    tiers: deposit.tiers.map(({ above, rate }) => ({
      above: formatAmount(above, scale),
      rate: formatRate(rate),
    })),
    tax: formatRate(deposit.tax),
    surcharges: deposit.surcharges.map(formatRate),
    graceDays: terms.graceDays ?? null,
    penalty: penalty ? writtenPenalty(penalty, scale) : null,
  } satisfies Record<keyof z.input<typeof depositSchema>, unknown>;
}

function writtenPenalty(rule: PenaltyRule, scale: number): object {
  const [ofAmount, ofInterest] = [formatRate(rule.ofAmount), formatRate(rule.ofInterest)];
  const { days, sparesPrincipal } = rule;
  return { days, ofAmount, ofInterest, fee: formatAmount(rule.fee, scale), sparesPrincipal };
}

function termsIn(
  path: string,
  written: z.output<typeof loanSchema | typeof depositSchema>,
  scale: number,
): Terms {
  const [from, rate] = [
    parseDay(`${path}from`, written.from),
    parseRate(`${path}rate`, written.rate),
  ];
  if (written.kind !== 'deposit') {
    const {
      kind: _,
      penaltyRate,
      lateFee,
      lateFeeDays: feeDays,
      nonAccrualDays,
      unarrangedOverdrafts,
      ...terms
    } = written;
    const late = {
      penaltyRate: parseRate(`${path}penaltyRate`, penaltyRate),
      fee: amountIn(`${path}lateFee`, lateFee, scale),
      feeDays,
      nonAccrualDays,
    };
    if (late.penaltyRate < 0)
      throw new BankError('bad_input', `${path}penaltyRate: must be 0% to 1000%`);
    if (late.fee < 0n || late.fee > LATE_FEE_MAX)
      throw new BankError('bad_input', `${path}lateFee: must be 0 to 10^22 minor units`);
    if (unarrangedOverdrafts && terms.dayCount === 'MONTH/12')
      throw new BankError(
        'bad_input',
        `${path}dayCount: overdraft interest is counted by the day; use a day count other than MONTH/12`,
      );
    const optional = {
      ...(Object.values(late).some(Boolean) && { late }),
      ...(unarrangedOverdrafts && { unarrangedOverdrafts }),
    };
    return { ...terms, from, rate, ...optional };
  }
  const { product, dayCount, rounding, codes, post, compound, payOut, bands } = written;
  const tiers = written.tiers.map((tier, i) => ({
    above: amountIn(`${path}tiers.${i}.above`, tier.above, scale),
    rate: parseRate(`${path}tiers.${i}.rate`, tier.rate),
  }));
  const tax = parsePercentage(`${path}tax`, written.tax);
  const surcharges = written.surcharges.map((text, i) =>
    parsePercentage(`${path}surcharges.${i}`, text),
  );
  const penalty = written.penalty && {
    ...written.penalty,
    ofAmount: parsePercentage(`${path}penalty.ofAmount`, written.penalty.ofAmount),
    ofInterest: parsePercentage(`${path}penalty.ofInterest`, written.penalty.ofInterest),
    fee: amountIn(`${path}penalty.fee`, written.penalty.fee, scale),
  };
  const rules = { codes, post, compound, payOut, tiers, bands, tax, surcharges };
  const deposit = penalty && Object.values(penalty).some(Boolean) ? { ...rules, penalty } : rules;
  const grace = written.graceDays !== undefined && { graceDays: written.graceDays };
  const terms = { product, from, rate, dayCount, rounding, repayment: DEBTS, deposit, ...grace };
  assertRules(path, terms);
  return terms;
}

/** Parses an amount into minor units, allowing commas between thousands. Throws `bad_input`. */
function amountIn(field: string, text: string, scale: number): bigint {
  try {
    return parseAmount(
      /^\d{1,3}(,\d{3})+(\.\d+)?$/.test(text) ? text.replaceAll(',', '') : text,
      scale,
    );
  } catch {
    throw new BankError(
      'bad_input',
      `${field}: ${JSON.stringify(text)} is not an amount with up to ${scale} decimals; write it as 2,500.00`,
    );
  }
}

function checkCode(
  { code, name, class: wanted }: ChartCode,
  i: number,
  chart: readonly ChartCode[],
): void {
  const refuse = (text: string) => new BankError('bad_input', `chart.${i}.${text}`);
  const problem = noteProblem({ text: name });
  if (problem !== null) throw refuse(`name: ${problem.text}`);
  if (chart.findIndex((other) => other.code === code) < i)
    throw refuse(`code: ${code} is listed twice; leave one out`);
  const fixed = NEWER_CODES.includes(code) ? wanted : (BANK_CHART.get(code)?.class ?? wanted);
  if (fixed !== wanted)
    throw refuse(
      `class: ${code} is one of the bank's own codes, whose class is ${fixed}; write that, or take another code`,
    );
}
