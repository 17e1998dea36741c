import { formatAmount, parseAmount } from '../../client/amount.ts';

/**
 * A currency or other named quantity. `numeric` is the number of its ledger, and `scale` its number
 * of decimal places.
 */
export interface Currency {
  readonly code: string;
  readonly numeric: number;
  readonly scale: number;
}

export const CZK: Currency = { code: 'CZK', numeric: 203, scale: 2 };

/** Formats minor units for people, for example `3929676280n` as '39,296,762.80 CZK'. */
export function formatMoney(minor: bigint, { code, scale }: Currency): string {
  const [whole = '', fraction] = formatAmount(minor, scale).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+$)/g, ',');
  return `${grouped}${fraction === undefined ? '' : `.${fraction}`} ${code}`.trimEnd();
}

/**
 * Parses an amount in the form of `formatMoney` into minor units. Thousands commas, the currency
 * and trailing decimals are optional, and the currency may come first.
 *
 * Throws `RangeError` for too many decimals, for another currency, and for a text that would mean a
 * different amount with a decimal comma.
 */
export function parseMoney(text: string, currency: Currency): bigint {
  const refuse = (expected: string) => {
    const example = formatMoney(123_456_789n, currency);
    return new RangeError(
      `not an amount of money: ${JSON.stringify(text)}: expected ${expected}, as in '${example}'`,
    );
  };
  const bare = withoutName(text.trim(), currency.code);
  const parts =
    /^(?:([A-Za-z]+) ?)?(-?)(\d+|[1-9]\d{0,2}(?:,\d{3})+)(?:\.(\d+))?(?: ?([A-Za-z]+))?$/.exec(
      bare,
    );
  if (parts === null) throw refuse('digits, grouped by three or not at all');
  const [, before, sign, whole = '', fraction = '', behind] = parts;
  if ((before ?? behind ?? currency.code) !== currency.code || (before && behind))
    throw refuse(currency.code === '' ? 'no letters' : `the currency ${currency.code}`);
  if (fraction.length > currency.scale) {
    throw refuse(currency.scale === 0 ? 'no decimals' : `at most ${currency.scale} decimals`);
  }
  const decimals = fraction === '' ? '' : `.${fraction}`;
  const minor = parseAmount(whole.replaceAll(',', '') + decimals, currency.scale);
  // In most of Europe, a single comma without a point is the decimal separator.
  const behindComma = /^\d+,(\d+)$/.exec(whole)?.[1] ?? '';
  if (behindComma !== '' && fraction === '' && behindComma.length <= currency.scale) {
    const other = parseAmount(whole.replace(',', '.'), currency.scale);
    throw refuse(`either ${formatMoney(other, currency)} or ${formatMoney(minor, currency)}`);
  }
  return sign === '-' ? -minor : minor;
}

/**
 * Removes a currency's name from the start or end of an amount. A name may contain digits and
 * spaces, so it must be separated from the number by a space.
 */
function withoutName(text: string, name: string): string {
  if (text.endsWith(` ${name}`)) return text.slice(0, -name.length - 1);
  return text.startsWith(`${name} `) ? text.slice(name.length + 1) : text;
}
