import { formatAmount, parseAmount } from '../../client/amount.ts';

/**
 * A currency, or another quantity that has a name. `numeric` is the ledger that holds it, and
 * `scale` its decimal places.
 */
export interface Currency {
  readonly code: string;
  readonly numeric: number;
  readonly scale: number;
}

export const CZK: Currency = { code: 'CZK', numeric: 203, scale: 2 };

/** Writes `3929676280n` haler as '39,296,762.80 CZK'. */
export function formatMoney(minor: bigint, { code, scale }: Currency): string {
  const [whole = '', fraction] = formatAmount(minor, scale).split('.');
  const grouped = whole.replace(/\B(?=(\d{3})+$)/g, ',');
  return `${grouped}${fraction === undefined ? '' : `.${fraction}`} ${code}`.trimEnd();
}

/**
 * Reads an amount that `formatMoney` has written, or a person, in minor units. The commas, the
 * currency and decimals at the end may be missing, and the currency may come first.
 *
 * Nothing is rounded, and no other currency is accepted. A text that means another amount with a
 * decimal comma is refused.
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
  // In most of Europe a single comma without a point is the decimal comma.
  const behindComma = /^\d+,(\d+)$/.exec(whole)?.[1] ?? '';
  if (behindComma !== '' && fraction === '' && behindComma.length <= currency.scale) {
    const other = parseAmount(whole.replace(',', '.'), currency.scale);
    throw refuse(`either ${formatMoney(other, currency)} or ${formatMoney(minor, currency)}`);
  }
  return sign === '-' ? -minor : minor;
}

/**
 * Names may have digits and spaces, so a name is recognised by the space between it and the number.
 */
function withoutName(text: string, name: string): string {
  if (text.endsWith(` ${name}`)) return text.slice(0, -name.length - 1);
  return text.startsWith(`${name} `) ? text.slice(name.length + 1) : text;
}
