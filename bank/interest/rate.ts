import { BankError } from '../basics/error.ts';
import { RATE_MAX } from './terms.ts';

/**
 * Parses a yearly rate such as "8.25%", "8,25 %" or "-0.5%" into millionths. It refuses a bare
 * number, which could be off by a factor of 100, and "1,000%", whose comma is ambiguous.
 */
export function parseRate(field: string, text: string): number {
  return parseMillionths(field, text, 'a yearly rate', ', from -1000% to 1000%');
}

/**
 * Parses a percentage of an amount, such as a tax of "25%", into millionths. It is written like a
 * yearly rate. The caller checks its range.
 */
export function parsePercentage(field: string, text: string): number {
  return parseMillionths(field, text, 'a percentage');
}

/** Throws `bad_input` with a message that names `what` was expected, and ends with `rangeHint`. */
function parseMillionths(field: string, text: string, what: string, rangeHint = ''): number {
  const plain = text.normalize('NFKC').trim().replace('\u2212', '-');
  const [, sign, whole, decimals = ''] =
    /^([+-]?)(?!1,000 ?%)(\d{1,4})(?:[.,](\d{1,4}))? ?%$/.exec(plain) ?? [];
  const size = Number(`${whole}${decimals.padEnd(4, '0')}`);
  if (size <= RATE_MAX) return sign === '-' && size > 0 ? -size : size;
  throw new BankError(
    'bad_input',
    `${field}: ${JSON.stringify(text)} is not ${what}; write it as 8.25%, with up to four decimals${rangeHint}`,
  );
}

export function formatRate(rate: number): string {
  return `${rate / 10_000}%`;
}
