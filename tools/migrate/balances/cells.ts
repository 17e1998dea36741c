import { spelledDay, spelledWhole } from '../book/spelling.ts';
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
/** A balance is that of a whole day, so a time may only be its first or its last moment. */
const EDGE_OF_DAY = /[ T](?:0?0:00(?::00)?|23:59:59|12:00(?::00)? AM)(?:\.\d+)?(?:Z|[+-][\d:]+)?$/i;
/** Thousands may be grouped as in India too: 12,34,567. */
const NUMBERS = {
  point: /^(\d*|[1-9]\d{0,2}([, '’])(?:\d{3}\2)*\d{3}|[1-9]\d?,(?:\d\d,)+\d{3})(?:\.(\d*))?$/,
  comma: /^(\d*|[1-9]\d{0,2}([. '’])(?:\d{3}\2)*\d{3})(?:,(\d*))?$/,
};

/** Reads an account's number. Zeros before it, and spaces or hyphens in it, mean nothing. */
export function accountOf(cell: string): bigint {
  // Spreadsheets keep a number as text by these marks.
  let text = /^\d+$/.test(cell) ? cell : cell.replace(/^="(.*)"$|^'/, '$1').normalize('NFKC');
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

/** `signs` are those that may stand beside the number: the currency's code, and its symbols. */
export function amountOf(cell: string, signs: readonly string[]): Readings<DecimalMark, Written> {
  let text = cell;
  let side: Written['side'] = null;
  if (!/^-?[\d.,]+$/.test(text)) {
    text = text
      .normalize('NFKC')
      .replace(/[−–]/, '-')
      .replace(/^="(.*)"$|^'/, '$1');
    const sign = signs.find((one) => text.includes(one));
    if (sign !== undefined) text = text.replace(sign, '').trim();
    const [, before, letters] = /^(.*\d) ?(CR?|D[RB]?)$/i.exec(text) ?? [];
    if (letters !== undefined) side = /^c/i.test(letters) ? 'credit' : 'debit';
    text = (before ?? text).replace(/^\((.*)\)$|^([^-]+)-$/, '-$1$2').replace(/^\+|\+$/, '');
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
  throw new CellError(isRounded ? 'a spreadsheet may have rounded it: take the original file' : '');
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
  const text = cell
    .normalize('NFKC')
    .replace(EDGE_OF_DAY, '')
    .replace(/^(\d+)年(\d+)月(\d+)日$/, '$1-$2-$3')
    .replace(/^([a-z]{3,9})\.? (\d\d?),? (\d{4})$/i, '$2 $1 $3')
    .replace(/^(\d\d)(\d\d|[a-z]{3})(\d\d)$|^(\d\d)([a-z]{3})(\d{4})$/i, '$1$4-$2$5-$3$6');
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
