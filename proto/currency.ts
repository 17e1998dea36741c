import { isoScale } from './iso-4217.ts';

/** Every form of a ledger's definition has these fields. `currency` is the ledger's name. */
export interface Denominated {
  readonly currency: string;
  readonly scale: number;
  readonly currencyCode?: string | undefined;
}

/**
 * Gives the ISO 4217 code of a ledger, or null if it has none. Without a `currencyCode` the name may
 * tell it: EUR, EUR-4 with four decimals, or minibank-CNY with the decimals of CNY.
 */
export function currencyCodeOf({
  currency: name,
  scale,
  currencyCode,
}: Denominated): string | null {
  if (currencyCode) return currencyCode;
  const first = name.slice(0, 3);
  const isFirst = (name === first || name === `${first}-${scale}`) && /^[A-Z]{3}$/.test(first);
  if (isFirst && isoScale(first) !== undefined) return first;
  const last = /[-_ ]([A-Z]{3})$/.exec(name)?.[1];
  return last !== undefined && isoScale(last) === scale ? last : null;
}

/** Gives the word that follows a ledger's amounts: its ISO 4217 code, or else its name. */
export function currencyOf(ledger: Denominated): string {
  return currencyCodeOf(ledger) ?? ledger.currency;
}
