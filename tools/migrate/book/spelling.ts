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
const MIDNIGHT = /[ T]0?0:00(?::00(?:\.0+)?)?Z?$/;

/** Reads a whole number, and gives it as plain digits with a minus if it has one. */
export function spelledWhole(text: string): Spelled {
  // A negative number may have one of several minus signs, before or after it, or stand in
  // parentheses.
  const minus = text.normalize('NFKC').replace('−', '-');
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
  const day = text.replace(MIDNIGHT, '').replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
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
