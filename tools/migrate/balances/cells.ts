import type { Day } from '../../../bank/basics/dates.ts';
import {
  bareDay,
  DASH,
  MONTHS,
  spelledDay,
  spelledSide,
  spelledWhole,
  withoutSide,
  withoutTextMark,
} from '../book/spelling.ts';
import { dayOf } from '../compare/days.ts';

/**
 * A CSV cell can't be parsed. The message says why, or is empty if the text is simply not a value
 * of that type.
 */
export class CellError extends Error {}

/**
 * A cell's value under each notation in which it is valid. `1,234` has one value with a decimal
 * point and another with a decimal comma, while `1,234.50` has only the first.
 */
export type ByNotation<Notation extends string, Value> = Partial<Record<Notation, Value>>;

export type DecimalMark = 'point' | 'comma';
export type DateOrder = 'dmy' | 'mdy' | 'ymd';

/**
 * An amount as written in a cell. The decimals are kept separately, because there may be more than
 * the currency allows.
 */
export interface WrittenAmount {
  readonly isNegative: boolean;
  /**
   * The side given by a marker such as CR, regardless of the file's sign convention. Null without a
   * marker.
   */
  readonly side: 'credit' | 'debit' | null;
  readonly whole: string;
  readonly decimals: string;
}

const U128_END = 2n ** 128n;
/**
 * Number patterns by decimal mark. With a decimal point, Indian digit grouping (12,34,567) is
 * accepted too.
 */
const NUMBERS = {
  point: /^(\d*|[1-9]\d{0,2}([, '’])(?:\d{3}\2)*\d{3}|[1-9]\d?,(?:\d\d,)+\d{3})(?:\.(\d*))?$/,
  comma: /^(\d*|[1-9]\d{0,2}([. '’])(?:\d{3}\2)*\d{3})(?:,(\d*))?$/,
};

const NOTHING: WrittenAmount = { isNegative: false, side: null, whole: '0', decimals: '' };
export const ZERO: ByNotation<DecimalMark, WrittenAmount> = { point: NOTHING, comma: NOTHING };
/** Local currency names and symbols that English number formats don't have, by ISO code. */
const LOCAL_SIGNS: ReadonlyMap<string, readonly string[]> = new Map([
  ['CNY', ['人民币', 'RMB', '元', '圆']],
  ['TWD', ['元']],
  ['HKD', ['元']],
  ['JPY', ['円']],
  ['KRW', ['원']],
  ['CHF', ['SFr.', 'Fr.']],
  ['INR', ['Rs.', 'Rs']],
]);

/**
 * Parses an account number, ignoring leading zeros and embedded spaces or hyphens. Throws
 * `CellError`.
 */
export function accountOf(cell: string): bigint {
  let text = /^\d+$/.test(cell) ? cell : withoutTextMark(cell).normalize('NFKC');
  if (/^\d+(?:[ -]\d+)+$/.test(text)) text = text.replace(/[ -]/g, '');
  // An account number has no decimals, so the mark separates thousands.
  if (/^[1-9]\d{0,2}[.,]\d{3}$/.test(text)) text = text.replace(/[.,]/, '');
  if (!/^(?:\d+|0x[\da-f]+)$/i.test(text)) {
    const spelled = spelledWhole(text);
    if ('why' in spelled) throw new CellError(spelled.why);
    text = spelled.plain;
  }
  const number = BigInt(text);
  if (number < 1n || number >= U128_END) throw new CellError('it must be 1 to 2^128-1');
  return number;
}

/**
 * Returns a pattern for the currency markers that may appear beside an amount: the code, names and
 * symbols.
 */
export function currencyPattern(currency: string, ledgerName = currency): RegExp {
  const symbols = (/^[A-Z]{3}$/.test(currency) ? (['symbol', 'narrowSymbol'] as const) : []).map(
    (currencyDisplay) =>
      new Intl.NumberFormat('en', { style: 'currency', currency, currencyDisplay })
        .formatToParts(0)
        .find(({ type }) => type === 'currency')!.value,
  );
  const signs = [currency, ledgerName, ...(LOCAL_SIGNS.get(currency) ?? []), ...symbols]
    .sort((a, b) => b.length - a.length)
    .map((sign) => sign.normalize('NFKC').replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'))
    .join('|');
  // "S$" must not be read as the side S and a dollar sign, nor "1€50" as 150.
  return new RegExp(`(?<![a-z])(?:(?<!\\d[.,]?)(?:${signs})|(?:${signs})(?![.,]?\\d))`, 'gi');
}

/**
 * Parses an amount under both decimal marks, ignoring the currency markers in `signs`. Throws
 * `CellError` if it is valid under neither.
 */
export function amountOf(cell: string, signs: RegExp): ByNotation<DecimalMark, WrittenAmount> {
  let text = cell;
  let side: WrittenAmount['side'] = null;
  if (!/^-?[\d.,]+$/.test(text)) {
    text = withoutTextMark(text.normalize('NFKC')).replace(/[−–—]/g, '-').replace(signs, '').trim();
    if (DASH.test(text)) return ZERO;
    if (/^[^-]*\d[.,]-$/.test(text))
      throw new CellError('the dash may be a minus or stand for no cents: write the decimals');
    [text, side] = withoutSide(text);
    text = text.replace(/^\((.*)\)$|^([^-]+)-$/, '-$1$2').replace(/^\+|\+$/, '');
  }
  const isNegative = text.startsWith('-');
  if (isNegative && side !== null) throw new CellError('it has both a minus and a side');
  const number = text.slice(isNegative ? 1 : 0).trim();
  const readings: ByNotation<DecimalMark, WrittenAmount> = {};
  for (const mark of ['point', 'comma'] as const) {
    const [, whole = '', , decimals = ''] = NUMBERS[mark].exec(number) ?? [];
    if (whole !== '' || decimals !== '')
      readings[mark] = { isNegative, side, whole: whole.replace(/\D/g, ''), decimals };
  }
  if (readings.point !== undefined || readings.comma !== undefined) return readings;
  const isRounded = /\dE[-+]?\d/i.test(text);
  throw new CellError(isRounded ? 'a spreadsheet may have rounded it: use the original file' : '');
}

/**
 * The content of a side column: the amount's side, its sign, or 'none', which requires the amount
 * to be 0.
 */
export type SideMark = 'credit' | 'debit' | '+' | '-' | 'none';

export function sideMarkOf(cell: string): SideMark {
  if (cell === '' || cell === '平') return 'none';
  const mark = cell === '+' || cell === '-' ? cell : spelledSide(cell);
  if (mark === null) throw new CellError('write C or D, Cr or Dr, H or S, 贷 or 借, + or -');
  return mark;
}

/**
 * Applies a side or sign that comes from a column to an amount. Throws `CellError` if the amount's
 * own minus or side conflicts with it.
 */
export function withSide(written: WrittenAmount, mark: SideMark): WrittenAmount {
  if (!/[1-9]/.test(written.whole + written.decimals)) return written;
  if (mark === 'none') throw new CellError('it is not 0, and has no side');
  // Ambiguous: some systems use the minus to repeat the side, and others to reverse it.
  if (written.isNegative) throw new CellError('it has both a minus and a side');
  if (written.side !== null && written.side !== mark) throw new CellError('it has two sides');
  if (mark === '+' || mark === '-') return { ...written, isNegative: mark === '-' };
  return { ...written, side: mark };
}

/**
 * Converts a parsed amount to minor units, negative if it has a minus or is on the side opposite to
 * `positive`. Throws instead of rounding.
 */
export function minorUnitsOf(
  { isNegative, side, whole, decimals }: WrittenAmount,
  scale: number,
  positive: 'credit' | 'debit',
): bigint {
  if (/[1-9]/.test(decimals.slice(scale)))
    throw new CellError(scale === 0 ? 'it has decimals' : `it has more than ${scale} decimals`);
  const minor = BigInt(whole + decimals.slice(0, scale).padEnd(scale, '0'));
  return isNegative || (side ?? positive) !== positive ? -minor : minor;
}

/**
 * Parses a date. Returns the day or, if that depends on the order of day, month and year, the day
 * under each valid order.
 */
export function dateOf(
  cell: string,
  given?: DateOrder,
  yearMin = 1971,
): Day | ByNotation<DateOrder, Day> {
  const text = bareDay(cell).replace(/^(\d\d)(\d\d)(\d\d)$/, '$1-$2-$3');
  const [, one, mark, two = '', three = ''] =
    /^(\d\d?)([-/. ]) ?(\d\d?|[a-z]{3,9})[-/. ]+(\d\d|\d{4})$/i.exec(text) ?? [];
  const isNamed = /^[a-z]/i.test(two);
  // The day comes first if the year has 4 digits and the month is named. With dots it does too,
  // unless `--date-order` says otherwise.
  const isDayFirst = isNamed || (mark === '.' && given !== 'mdy');
  if (one === undefined || (three.length === 4 && isDayFirst)) {
    const spelled = spelledDay(text.replace(/\/(?=[a-z])|(?<=[a-z])\//gi, '-'));
    if ('why' in spelled) throw new CellError(spelled.why);
    const [year, month, date] = spelled.plain.split('-').map(Number);
    return dayOf(year!, month!, date!, yearMin) ?? noSuchDay(yearMin);
  }
  const middle = isNamed ? MONTHS.indexOf(two.slice(0, 3).toLowerCase()) + 1 : Number(two);
  const days = {
    dmy: dayOf(yearOf(three), middle, Number(one), yearMin),
    mdy: isNamed ? null : dayOf(yearOf(three), Number(one), middle, yearMin),
    ymd: one.length === 2 && three.length === 2 ? dayOf(yearOf(one), middle, Number(three)) : null,
  };
  const readings = Object.entries(days).filter(([, day]) => day !== null);
  return readings.length > 0 ? Object.fromEntries(readings) : noSuchDay(yearMin);
}

/** Parses a year. Two digits mean 1970 to 2069, because the ledger has no time before 1970. */
function yearOf(digits: string): number {
  const year = Number(digits);
  return digits.length === 4 ? year : year + (year < 70 ? 2000 : 1900);
}

function noSuchDay(yearMin: number): never {
  throw new CellError(`there is no such day from ${yearMin} to 2261`);
}
