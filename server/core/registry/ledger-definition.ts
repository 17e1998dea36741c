import { currencyCodeOf } from '../../../proto/currency.ts';
import { isoScale } from '../../../proto/iso-4217.ts';
import { isIntegerIn } from '../integer.ts';
import type { LedgerDefinition } from '../topology.ts';

/**
 * Maximum decimal places of a ledger's amounts. At 18, a u128 still has 20 digits before the point,
 * and no currency is finer.
 */
export const LEDGER_SCALE_MAX = 18;
export const LEDGER_NAME_CHARACTERS_MAX = 32;
const U32_MAX = 0xffff_ffff;
/**
 * A valid ledger name: printable characters of any script, with no space at either end, where it
 * would be invisible.
 */
const NAME =
  /^[\p{L}\p{M}\p{N}\p{P}\p{S}](?:[\p{L}\p{M}\p{N}\p{P}\p{S} ]*[\p{L}\p{M}\p{N}\p{P}\p{S}])?$/u;

/**
 * Validates a ledger's definition, which can't be changed later. Returns an error text that begins
 * with the field's name, or null.
 */
export function ledgerProblem(definition: LedgerDefinition): string | null {
  const { ledger, currency, scale } = definition;
  if (!isIntegerIn(ledger, 1, U32_MAX)) {
    return `number: ${ledger}, must be 1 .. ${U32_MAX}`;
  }
  const characters = Array.from(currency).length;
  if (characters < 1 || characters > LEDGER_NAME_CHARACTERS_MAX || !NAME.test(currency)) {
    return `currency: must be 1 .. ${LEDGER_NAME_CHARACTERS_MAX} printable characters, and neither begin nor end with a space`;
  }
  if (!isIntegerIn(scale, 0, LEDGER_SCALE_MAX)) {
    return `scale: ${scale}, must be 0 .. ${LEDGER_SCALE_MAX}`;
  }
  const standard = isoScale(currency);
  if (standard !== undefined && scale !== standard) {
    return `scale: ${scale}, but ${currency} has ${standard} decimal places by ISO 4217; for another scale use a name of your own, such as ${currency}-${scale}`;
  }
  return codeProblem(definition);
}

function codeProblem({ currency, scale, currencyCode }: LedgerDefinition): string | null {
  if (currencyCode === undefined) return null;
  const standard = /^[A-Z]{3}$/.test(currencyCode) ? isoScale(currencyCode) : undefined;
  if (standard === undefined)
    return 'currency_code: must be a currency of ISO 4217 in capitals, such as CNY; leave it out for anything else';
  if (standard !== scale)
    return `currency_code: ${currencyCode} has ${standard} decimal places by ISO 4217, and the scale is ${scale}; correct one of them`;
  const implied = isoScale(currency) === undefined ? currencyCodeOf({ currency, scale }) : currency;
  if (implied === null || implied.toUpperCase() === currencyCode) return null;
  return `currency_code: ${currencyCode}, but the name ${currency} stands for ${implied}; correct one of them`;
}

/**
 * Whether two definitions describe the same ledger. One without a currency code matches any code.
 */
export function isSameLedger(a: LedgerDefinition, b: LedgerDefinition): boolean {
  const isSameCode = (a.currencyCode ?? b.currencyCode) === (b.currencyCode ?? a.currencyCode);
  return a.ledger === b.ledger && a.currency === b.currency && a.scale === b.scale && isSameCode;
}
