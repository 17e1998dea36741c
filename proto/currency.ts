import { isoScale } from './iso-4217.ts';

/**
 * The fields of a ledger's definition that determine its currency. `currency` is the ledger's name.
 */
export interface CurrencyFields {
  readonly currency: string;
  readonly scale: number;
  readonly currencyCode?: string | undefined;
}

/**
 * Returns a ledger's ISO 4217 code, or null if it has none. Without a `currencyCode` it is inferred
 * from a name such as EUR, EUR-4 (at scale 4), or minibank-CNY (at the scale of CNY).
 */
export function currencyCodeOf({
  currency: name,
  scale,
  currencyCode,
}: CurrencyFields): string | null {
  if (currencyCode) return currencyCode;
  const first = name.slice(0, 3);
  const isFirst = (name === first || name === `${first}-${scale}`) && /^[A-Z]{3}$/.test(first);
  if (isFirst && isoScale(first) !== undefined) return first;
  const last = /[-_ ]([A-Z]{3})$/.exec(name)?.[1];
  return last !== undefined && isoScale(last) === scale ? last : null;
}

/**
 * Returns the currency label to print after a ledger's amounts: its ISO 4217 code, or else its
 * name.
 */
export function currencyOf(ledger: CurrencyFields): string {
  return currencyCodeOf(ledger) ?? ledger.currency;
}

/**
 * Cyrillic and Greek homoglyphs of the letters at the same positions in LATIN. Names are
 * lower-cased first, so these also stand for look-alike capitals.
 */
const LOOK_ALIKES = 'авекмнорстухіјѕαβεζηικμνορτυχ';
const LATIN = 'abekmhopctyxijsabezhikmnoptyx';

/**
 * Normalizes a ledger's name, so that names that look alike compare equal: it ignores case,
 * invisible characters and homoglyphs, so `eur` is EUR.
 */
export function comparableName(currency: string): string {
  const visible = currency.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '');
  return Array.from(visible.toLowerCase().replace(/\s+/gu, ' '), (letter) => {
    const at = LOOK_ALIKES.indexOf(letter);
    return at < 0 ? letter : LATIN[at]!;
  })
    .join('')
    .normalize('NFKC');
}

/**
 * Whether a ledger name has only digits. Such a name would be mistaken for the ledger of that
 * number, which may be added later.
 */
export function isNumberText(name: string): boolean {
  return /^\p{Nd}*$/u.test(comparableName(name));
}
