import {
  bareDay,
  DASH,
  spelledDay,
  spelledSide,
  spelledWhole,
  withoutSide,
  withoutTextMark,
} from '../book/spelling.ts';
import { type Day, dayOf } from '../compare/days.ts';

/** A cell can't be read. The message says why, and may be empty if the text is simply no such value. */
export class CellError extends Error {}

/**
 * What a cell means under each way of writing in which it has a meaning at all. `1,234` has one with
 * a decimal point and another with a decimal comma, while `1,234.50` has only the first.
 */
export type Readings<Way extends string, Value> = Partial<Record<Way, Value>>;

export type DecimalMark = 'point' | 'comma';
export type DateOrder = 'dmy' | 'mdy' | 'ymd';

/** An amount as it is written, with its decimals apart, because these may be too many. */
export interface Written {
  readonly isNegative: boolean;
  /** The side that letters such as CR give the amount, whatever the file's sign means. */
  readonly side: 'credit' | 'debit' | null;
  readonly whole: string;
  readonly decimals: string;
}

const U128_END = 2n ** 128n;
const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
/** Thousands may be grouped as in India too: 12,34,567. */
const NUMBERS = {
  point: /^(\d*|[1-9]\d{0,2}([, '’])(?:\d{3}\2)*\d{3}|[1-9]\d?,(?:\d\d,)+\d{3})(?:\.(\d*))?$/,
  comma: /^(\d*|[1-9]\d{0,2}([. '’])(?:\d{3}\2)*\d{3})(?:,(\d*))?$/,
};

const NOTHING: Written = { isNegative: false, side: null, whole: '0', decimals: '' };
export const ZERO: Readings<DecimalMark, Written> = { point: NOTHING, comma: NOTHING };
/** How currencies are written at home, where English has no such sign. */
const LOCAL_SIGNS: ReadonlyMap<string, readonly string[]> = new Map([
  ['CNY', ['人民币', 'RMB', '元', '圆']],
  ['TWD', ['元']],
  ['HKD', ['元']],
  ['JPY', ['円']],
  ['KRW', ['원']],
  ['CHF', ['SFr.', 'Fr.']],
  ['INR', ['Rs.', 'Rs']],
]);

/** Reads an account's number. Zeros before it, and spaces or hyphens in it, mean nothing. */
export function accountOf(cell: string): bigint {
  let text = /^\d+$/.test(cell) ? cell : withoutTextMark(cell).normalize('NFKC');
  if (/^\d+(?:[ -]\d+)+$/.test(text)) text = text.replace(/[ -]/g, '');
  // No account has three decimals, so these are thousands.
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

/** Gives a pattern for what may stand beside an amount: the currency's code, names and symbols. */
export function signsOf(currency: string, ledgerName = currency): RegExp {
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
  // S$ is no side and a dollar, and 1€50 is not 150.
  return new RegExp(`(?<![a-z])(?:(?<!\\d[.,]?)(?:${signs})|(?:${signs})(?![.,]?\\d))`, 'gi');
}

export function amountOf(cell: string, signs: RegExp): Readings<DecimalMark, Written> {
  let text = cell;
  let side: Written['side'] = null;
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
  const readings: Readings<DecimalMark, Written> = {};
  for (const mark of ['point', 'comma'] as const) {
    const [, whole = '', , decimals = ''] = NUMBERS[mark].exec(number) ?? [];
    if (whole !== '' || decimals !== '')
      readings[mark] = { isNegative, side, whole: whole.replace(/\D/g, ''), decimals };
  }
  if (readings.point !== undefined || readings.comma !== undefined) return readings;
  const isRounded = /\dE[-+]?\d/i.test(text);
  throw new CellError(isRounded ? 'a spreadsheet may have rounded it: use the original file' : '');
}

/** What a column of its own says of an amount: its side, its sign, or that it is 0. */
export type Mark = 'credit' | 'debit' | '+' | '-' | 'none';

export function markOf(cell: string): Mark {
  if (cell === '' || cell === '平') return 'none';
  const mark = cell === '+' || cell === '-' ? cell : spelledSide(cell);
  if (mark === null) throw new CellError('write C or D, Cr or Dr, H or S, 贷 or 借, + or -');
  return mark;
}

/** Gives the amount with the side or the sign that its column, or another one, gives it. */
export function marked(written: Written, mark: Mark): Written {
  if (!/[1-9]/.test(written.whole + written.decimals)) return written;
  if (mark === 'none') throw new CellError('it is not 0, and has no side');
  // Some books repeat the side by a minus, and others reverse it.
  if (written.isNegative) throw new CellError('it has both a minus and a side');
  if (written.side !== null && written.side !== mark) throw new CellError('it has two sides');
  if (mark === '+' || mark === '-') return { ...written, isNegative: mark === '-' };
  return { ...written, side: mark };
}

/** Gives minor units, with the sign that the file gives the side `positive`. Nothing is rounded. */
export function minorUnitsOf(
  { isNegative, side, whole, decimals }: Written,
  scale: number,
  positive: 'credit' | 'debit',
): bigint {
  if (/[1-9]/.test(decimals.slice(scale)))
    throw new CellError(scale === 0 ? 'it has decimals' : `it has more than ${scale} decimals`);
  const minor = BigInt(whole + decimals.slice(0, scale).padEnd(scale, '0'));
  return isNegative || (side ?? positive) !== positive ? -minor : minor;
}

/** Gives a day, or its readings if it depends on the order of day, month and year. */
export function dateOf(cell: string, given?: DateOrder): Day | Readings<DateOrder, Day> {
  const text = bareDay(cell).replace(/^(\d\d)(\d\d)(\d\d)$/, '$1-$2-$3');
  const [, one, mark, two = '', three = ''] =
    /^(\d\d?)([-/. ]) ?(\d\d?|[a-z]{3,9})[-/. ]+(\d\d|\d{4})$/i.exec(text) ?? [];
  const isNamed = /^[a-z]/i.test(two);
  // With a named month the day comes first if the year has four digits. With points it does too,
  // unless the command line says otherwise.
  const isDayFirst = isNamed || (mark === '.' && given !== 'mdy');
  if (one === undefined || (three.length === 4 && isDayFirst)) {
    const spelled = spelledDay(text.replace(/\/(?=[a-z])|(?<=[a-z])\//gi, '-'));
    if ('why' in spelled) throw new CellError(spelled.why);
    const [year, month, date] = spelled.plain.split('-').map(Number);
    return dayOf(year!, month!, date!) ?? noSuchDay();
  }
  const middle = isNamed ? MONTHS.indexOf(two.slice(0, 3).toLowerCase()) + 1 : Number(two);
  const days = {
    dmy: dayOf(yearOf(three), middle, Number(one)),
    mdy: isNamed ? null : dayOf(yearOf(three), Number(one), middle),
    ymd: one.length === 2 && three.length === 2 ? dayOf(yearOf(one), middle, Number(three)) : null,
  };
  const readings = Object.entries(days).filter(([, day]) => day !== null);
  return readings.length > 0 ? Object.fromEntries(readings) : noSuchDay();
}

/** The ledger has no time before 1970, so two digits mean a year from then on. */
function yearOf(digits: string): number {
  const year = Number(digits);
  return digits.length === 4 ? year : year + (year < 70 ? 2000 : 1900);
}

function noSuchDay(): never {
  throw new CellError('there is no such day from 1971 to 2261');
}
