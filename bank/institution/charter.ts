import { z } from 'zod';
import { type Ledger, noteProblem } from '../../client/index.ts';
import { type Day, isTimeZone, parseDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { DAY_COUNTS, dayCountName } from '../interest/day-count.ts';
import { parseRate } from '../interest/rate.ts';
import { DEBTS, EARLY, ROUNDINGS, type Terms } from '../interest/terms.ts';
import { BANK_CHART, type ChartCode, CODE_CLASSES } from './chart.ts';

/** The file of `bank open` says this of an institution. */
export interface Charter {
  readonly ledger: Ledger;
  readonly timeZone: string;
  readonly firstDay: Day;
  readonly terms: readonly Terms[];
  /** Codes that are left out keep their names and classes. */
  readonly chart?: readonly ChartCode[];
}

const U32_MAX = 2 ** 32 - 1;
/** All terms of a file are entered as one chain. */
const TERMS_MAX = 4_096;
const GRACE_DAYS_MAX = 9_999;

/** The chart is one chain too, which must fit a request with its names. */
const CHART_CODES_MAX = 2_000;
const CODE_NAME_CHARACTERS_MAX = 70;

const codeSchema = z.strictObject({
  code: z.int().min(1).max(65_535),
  name: z.string().trim().min(1).max(CODE_NAME_CHARACTERS_MAX),
  class: z.enum(CODE_CLASSES),
});

const termsSchema = z.strictObject({
  product: z.int().min(1).max(U32_MAX),
  from: z.string(),
  rate: z.string(),
  dayCount: z.string().transform(dayCountName).pipe(z.enum(DAY_COUNTS)),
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
});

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

/** Throws `bad_input` with the first field that is wrong. */
export function parseCharter(json: unknown): Charter {
  const parsed = charterSchema.safeParse(json);
  if (!parsed.success) {
    const { path, message } = parsed.error.issues[0]!;
    throw new BankError('bad_input', `${path.join('.') || 'the file'}: ${message}`);
  }
  const { name, ledger, scale, currency, timeZone, chart } = parsed.data;
  const firstDay = parseDay('firstDay', parsed.data.firstDay);
  const terms = parsed.data.terms.map((one, i) => ({
    ...one,
    from: parseDay(`terms.${i}.from`, one.from),
    rate: parseRate(`terms.${i}.rate`, one.rate),
  }));
  terms.forEach(({ product, from }, i) => {
    if (from < firstDay)
      throw new BankError(
        'bad_input',
        `terms.${i}.from: lies before firstDay; take that day, or a later one`,
      );
    if (terms.findIndex((other) => other.product === product && other.from === from) < i)
      throw new BankError(
        'bad_input',
        `terms.${i}.from: product ${product} has other terms from that day; leave one out`,
      );
  });
  chart?.forEach(checkCode);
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
    ...(chart && { chart }),
  };
}

function checkCode(
  { code, name, class: asked }: ChartCode,
  i: number,
  chart: readonly ChartCode[],
): void {
  const refuse = (text: string) => new BankError('bad_input', `chart.${i}.${text}`);
  const problem = noteProblem({ text: name });
  if (problem !== null) throw refuse(`name: ${problem.text}`);
  if (chart.findIndex((other) => other.code === code) < i)
    throw refuse(`code: ${code} is listed twice; leave one out`);
  const fixed = BANK_CHART.get(code)?.class ?? asked;
  if (fixed !== asked)
    throw refuse(
      `class: ${code} is one of the bank's own codes, whose class is ${fixed}; write that, or take another code`,
    );
}
