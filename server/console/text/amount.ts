/**
 * Parses an amount as people type it, such as 49.99, 49,99, 1,500.00 or 1.500,00, into minor units.
 * `scale` is the number of decimal places. A sign is ignored, because a search finds both
 * directions. Throws RangeError.
 */
export function parseAmount(text: string, scale: number): bigint {
  const plain = text
    .normalize('NFKC')
    .replace(/[\s'’]/g, '')
    .replace(/^[-+\u2212]/, '');
  const [, digits, , decimals = ''] =
    new RegExp(`^(\\d+)(([.,]\\d{0,${scale}}))?$`).exec(plain) ??
    /^(\d{1,3}(?:,\d{3})+)((\.\d*))?$/.exec(plain) ??
    /^(\d{1,3}(?:\.\d{3})+)((,\d*))?$/.exec(plain) ??
    [];
  if (digits !== undefined && decimals.length <= scale + 1) {
    const minor = BigInt(digits.replace(/\D/g, '') + decimals.slice(1).padEnd(scale, '0'));
    if (minor < 2n ** 128n) return minor;
  }
  throw new RangeError(
    `“${text}” is not an amount with up to ${scale} decimals. Write it as 49.99.`,
  );
}
