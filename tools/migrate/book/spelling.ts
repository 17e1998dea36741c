/**
 * Result of normalizing a number or date that a spreadsheet wrote in its display format: the
 * canonical text, or why it was refused (empty if it is simply invalid). Ambiguous text is refused.
 */
export type NormalizedText = { readonly plain: string } | { readonly why: string };

/**
 * Matches a whole number, optionally with thousands separators, and with decimals if they are all
 * 0.
 */
const WHOLE = /^([-+]?)(\d+|\d{1,3}(?:([ '’.,])\d{3})(?:\3\d{3})*)(?:([.,])0{1,2})?$/;
const EXPONENT = /^([-+]?\d)(?:[.,](\d+))?E\+?(\d\d?)$/i;
const YEAR_FIRST = /^(\d{4})([-/.])(\d\d?)\2(\d\d?)$/;
const YEAR_LAST = /^(\d\d?)([-/.]) ?(\d\d?)\2 ?(\d{4})$/;
const MONTH_NAMED = /^(\d\d?)[-. ]+([a-z]{3})[a-z]*[-. ]+(\d{4})$/i;
/** The first three letters of the months' English names, from January on. */
export const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
/**
 * Patterns for times that mean the first or last moment of a day. Db2 and Oracle write times with
 * dots.
 */
const EDGES = [
  '0?0[:.]00(?:[:.]00(?:[.,:]0+)?)?|24[:.]00(?:[:.]00(?:[.,]0+)?)?',
  String.raw`0?0:00:00\.\d+|23[:.]59(?:[:.]\d\d(?:[.,:]\d+)?)?`,
  String.raw`12[:.]00(?:[:.]00(?:[.,:]\d+)?)? ?AM|11[:.]59(?:[:.]\d\d(?:[.,:]\d+)?)? ?PM`,
];
const EDGE_OF_DAY = new RegExp(
  String.raw`(?<=[\d日])(?:,? +|[T:-])(?:${EDGES.join('|')})(?: ?(?:Z|UTC|GMT|[+-][\d:]+))?$`,
  'i',
);
/** Matches the dash that a spreadsheet's accounting format writes for 0. */
export const DASH = /^[-−–—]$/;
const SIDES = {
  credit: /^(?:c|cr|crdt|cr[eé]dit|h|haben|[贷貸]方?)\.?$/i,
  debit: /^(?:d|dr|db|dbit|d[eé]bit|s|soll|借方?)\.?$/i,
};

/**
 * Parses a word or abbreviation for debit or credit, in several languages. Returns null for any
 * other text.
 */
export function spelledSide(text: string): 'credit' | 'debit' | null {
  const word = text.normalize('NFKC');
  if (SIDES.credit.test(word)) return 'credit';
  return SIDES.debit.test(word) ? 'debit' : null;
}

/**
 * Splits a side marker such as `Dr.` off an amount, and returns the rest and the side, or null. A
 * single Latin letter counts only after the amount.
 */
export function withoutSide(text: string): readonly [string, 'credit' | 'debit' | null] {
  const [, before, suffix] = /^(.*[\d)]) *(\p{L}+\.?)$/u.exec(text) ?? [];
  const [, prefix, after] = /^([a-z]{2,}\.?|\p{sc=Han}+) *(\d.*)$/iu.exec(text) ?? [];
  const side = spelledSide(suffix ?? prefix ?? '');
  return side === null ? [text, null] : [before ?? after!, side];
}

/** Removes the `="…"` or leading apostrophe with which spreadsheets keep a number as text. */
export function withoutTextMark(cell: string): string {
  return cell.replace(/^="(.*)"$|^'/, '$1');
}

/**
 * Normalizes a date: removes a time at the start or end of the day, and rewrites forms that contain
 * letters with hyphens.
 */
export function bareDay(cell: string): string {
  return withoutTextMark(cell.normalize('NFKC'))
    .replace(EDGE_OF_DAY, '')
    .replace(/^(\d{8})T?(?:000000|235959)Z?$/, '$1')
    .replace(/^(\d+) ?[年년] ?(\d+) ?[月월] ?(\d+) ?[日일]$/, '$1-$2-$3')
    .replace(/^([a-z]{3,9})\.? +(\d\d?),? (\d{4})$/i, '$2-$1-$3')
    .replace(/^(\d\d?)\/?([a-z]{3})\/?(\d\d|\d{4})$/i, '$1-$2-$3');
}

/**
 * Normalizes a whole number in a spreadsheet's notation to plain digits, with a leading minus if it
 * is negative.
 */
export function spelledWhole(text: string): NormalizedText {
  // A negative number may have one of several minus signs, before or after it, or be in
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
    return { why: 'its separator may mark decimals or thousands: write it without separators' };
  }
  return { plain: `${sign === '-' ? '-' : ''}${digits.replace(/\D/g, '')}` };
}

/**
 * Expands a number in scientific notation, provided that it is whole and no digits were rounded
 * away.
 */
function spelledExponent([, first, decimals = '', power]: RegExpExecArray): NormalizedText {
  const digits = Number(power);
  if (decimals.length < digits) {
    return { why: 'a spreadsheet has rounded it: take this column from the original file' };
  }
  return /[1-9]/.test(decimals.slice(digits))
    ? { why: '' }
    : { plain: `${first?.replace('+', '')}${decimals.slice(0, digits)}` };
}

/** Normalizes a date to YYYY-MM-DD, without checking that it exists in the calendar. */
export function spelledDay(text: string): NormalizedText {
  const day = bareDay(text).replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  const first = YEAR_FIRST.exec(day);
  if (first !== null) return iso(first[1]!, first[3]!, first[4]!);
  const named = MONTH_NAMED.exec(day);
  const month = MONTHS.indexOf(named?.[2]?.toLowerCase() ?? '') + 1;
  if (named !== null && month > 0) return iso(named[3]!, `${month}`, named[1]!);
  const last = YEAR_LAST.exec(day);
  if (last === null) {
    return /^\d{5}$/.test(text)
      ? { why: "it is a spreadsheet's serial number for a date: format the column as dates" }
      : { why: '' };
  }
  const [, one = '', mark, two = '', year = ''] = last;
  // With dots the day always comes first. With other separators, some countries put the month
  // first.
  if (mark === '.' || Number(one) > 12 || one === two) return iso(year, two, one);
  if (Number(two) > 12) return iso(year, one, two);
  return { why: 'day and month may be either way round: format the column as YYYY-MM-DD' };
}

function iso(year: string, month: string, day: string): NormalizedText {
  return { plain: `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}` };
}
