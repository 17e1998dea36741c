/**
 * Spreadsheets write numbers and days into a CSV file as their cells show them. A text with one
 * meaning is read. Any other is refused with the reason.
 */
export type Spelled = { readonly plain: string } | { readonly why: string };

/** The number may have groups of three digits, and decimals if all of them are zero. */
const WHOLE = /^([-+]?)(\d+|\d{1,3}(?:([ '’.,])\d{3})(?:\3\d{3})*)(?:([.,])0{1,2})?$/;
const EXPONENT = /^([-+]?\d)(?:[.,](\d+))?E\+?(\d\d?)$/i;
const YEAR_FIRST = /^(\d{4})([-/.])(\d\d?)\2(\d\d?)$/;
const YEAR_LAST = /^(\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4})$/;
const MONTH_NAMED = /^(\d\d?)[-. ]+([a-z]{3})[a-z]*[-. ]+(\d{4})$/i;
const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
/** A time may be a day's first or last moment. Db2 and Oracle write it with points. */
const EDGES = [
  '0?0[:.]00(?:[:.]00(?:[.,:]0+)?)?|24[:.]00(?:[:.]00(?:[.,]0+)?)?',
  String.raw`0?0:00:00\.\d+|23[:.]59(?:[:.]\d\d(?:[.,:]\d+)?)?`,
  String.raw`12[:.]00(?:[:.]00(?:[.,:]\d+)?)? ?AM|11[:.]59(?:[:.]\d\d(?:[.,:]\d+)?)? ?PM`,
];
const EDGE_OF_DAY = new RegExp(
  String.raw`(?<=[\d日])(?:,? +|[T:-])(?:${EDGES.join('|')})(?: ?(?:Z|UTC|GMT|[+-][\d:]+))?$`,
  'i',
);
/** A spreadsheet's accounting format writes 0 as a dash. */
export const DASH = /^[-−–—]$/;
const SIDES = {
  credit: /^(?:c|cr|crdt|cr[eé]dit|h|haben|[贷貸]方?)\.?$/i,
  debit: /^(?:d|dr|db|dbit|d[eé]bit|s|soll|借方?)\.?$/i,
};

/** Reads the words and letters by which books name a side. */
export function spelledSide(text: string): 'credit' | 'debit' | null {
  const word = text.normalize('NFKC');
  if (SIDES.credit.test(word)) return 'credit';
  return SIDES.debit.test(word) ? 'debit' : null;
}

/** Takes a side such as `Dr.` off an amount. A single Latin letter only counts behind it. */
export function withoutSide(text: string): readonly [string, 'credit' | 'debit' | null] {
  const [, before, suffix] = /^(.*[\d)]) *(\p{L}+\.?)$/u.exec(text) ?? [];
  const [, prefix, after] = /^([a-z]{2,}\.?|\p{sc=Han}+) *(\d.*)$/iu.exec(text) ?? [];
  const side = spelledSide(suffix ?? prefix ?? '');
  return side === null ? [text, null] : [before ?? after!, side];
}

/** Spreadsheets keep a number as text by these marks. */
export function withoutTextMark(cell: string): string {
  return cell.replace(/^="(.*)"$|^'/, '$1');
}

/** Takes the time off a day, and writes the forms that have letters in them with hyphens. */
export function bareDay(cell: string): string {
  return withoutTextMark(cell.normalize('NFKC'))
    .replace(EDGE_OF_DAY, '')
    .replace(/^(\d{8})T?(?:000000|235959)Z?$/, '$1')
    .replace(/^(\d+) ?[年년] ?(\d+) ?[月월] ?(\d+) ?[日일]$/, '$1-$2-$3')
    .replace(/^([a-z]{3,9})\.? +(\d\d?),? (\d{4})$/i, '$2-$1-$3')
    .replace(/^(\d\d?)\/?([a-z]{3})\/?(\d\d|\d{4})$/i, '$1-$2-$3');
}

/** Reads a whole number, and gives it as plain digits with a minus if it has one. */
export function spelledWhole(text: string): Spelled {
  // A negative number may have one of several minus signs, before or after it, or stand in
  // parentheses.
  const minus = withoutTextMark(text.normalize('NFKC')).replace(/[−–]/, '-');
  const signed = minus.replace(/^\((.+)\)$|^(\d.*)-$/, '-$1$2');
  const exponent = EXPONENT.exec(signed);
  if (exponent !== null) return spelledExponent(exponent);
  const parts = WHOLE.exec(signed);
  if (parts === null) return { why: '' };
  const [, sign, digits = '', group, point] = parts;
  if (group !== undefined && group === point) return { why: '' };
  const isOneGroup = (group === '.' || group === ',') && digits.length < 8;
  if (isOneGroup && point === undefined) {
    return { why: 'it may have decimals or thousands: write it without separators' };
  }
  return { plain: `${sign === '-' ? '-' : ''}${digits.replace(/\D/g, '')}` };
}

/** Gives a whole number if the exponent has left out none of its digits. */
function spelledExponent([, first, decimals = '', power]: RegExpExecArray): Spelled {
  const digits = Number(power);
  if (decimals.length < digits) {
    return { why: 'a spreadsheet has rounded it: take this column from the original file' };
  }
  return /[1-9]/.test(decimals.slice(digits))
    ? { why: '' }
    : { plain: `${first?.replace('+', '')}${decimals.slice(0, digits)}` };
}

/** Reads a day as YYYY-MM-DD, without checking that the calendar has it. */
export function spelledDay(text: string): Spelled {
  const day = bareDay(text).replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const first = YEAR_FIRST.exec(day);
  if (first !== null) return iso(first[1]!, first[3]!, first[4]!);
  const named = MONTH_NAMED.exec(day);
  const month = MONTHS.indexOf(named?.[2]?.toLowerCase() ?? '') + 1;
  if (named !== null && month > 0) return iso(named[3]!, `${month}`, named[1]!);
  const last = YEAR_LAST.exec(day);
  if (last === null) {
    return /^\d{5}$/.test(text)
      ? { why: "it is a spreadsheet's number of a day: show the column as dates" }
      : { why: '' };
  }
  const [, one = '', mark, two = '', year = ''] = last;
  // With points the day always comes first. With other marks the month does so in some countries.
  if (mark === '.' || Number(one) > 12 || one === two) return iso(year, two, one);
  if (Number(two) > 12) return iso(year, one, two);
  return { why: 'day and month may be either way round: show the column as YYYY-MM-DD' };
}

function iso(year: string, month: string, day: string): Spelled {
  return { plain: `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}` };
}
