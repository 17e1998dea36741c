import { currencyOf } from '../../client/amount.ts';
import { parseId as parseU128 } from '../../client/id.ts';
import type { Ledger } from '../../client/index.ts';
import { comparableName, currencyCodeOf, isNumberText } from '../../proto/currency.ts';
import { isoNumber } from '../../proto/iso-4217.ts';
import { MisuseError, misuseOnError } from './exit.ts';
import { parseMoney } from './money.ts';

export const U32_MAX = 0xffff_ffff;
const U128_MAX = 2n ** 128n - 1n;

export { formatId } from '../../client/id.ts';

/** Maximum number of ledgers that a message lists. A cluster may have thousands. */
const LEDGERS_NAMED_MAX = 12;

/**
 * Parses a u128, or a number up to `max`, in decimal or as hex with 0x. Throws a `MisuseError` that
 * names `what`.
 */
export function parseId(what: string, text: string, max = U128_MAX): bigint {
  try {
    const id = parseU128(text);
    if (id <= max) return id;
  } catch {
    // The message below is more helpful for typed input.
  }
  const limit = `2^${max.toString(2).length}`;
  const why = /^\d[\d.,]*E\+?\d+$/i.test(text) ? ': a spreadsheet has rounded it' : '';
  throw new MisuseError(
    `${what}: '${text}' is not a whole number below ${limit}, decimal or 0x...${why}`,
  );
}

export function parseWhole(what: string, text: string, max: number, min = 0): number {
  const value = /^\d+$/.test(text) ? Number(text) : -1;
  if (value < min || value > max) {
    throw new MisuseError(`${what} takes a whole number from ${min} to ${max}, got '${text}'`);
  }
  return value;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
};

/** Parses a positive duration such as 500ms, 60s, 5m or 24h into ms. */
export function parseDuration(what: string, text: string): number {
  const parts = /^(\d+(?:\.\d+)?)(ms|s|m|min|h)$/.exec(text);
  const ms = parts === null ? 0 : Number(parts[1]) * UNIT_MS[parts[2]!]!;
  if (!Number.isInteger(ms) || ms < 1) {
    throw new MisuseError(`${what} takes a time such as 500ms, 60s, 5m or 24h, got '${text}'`);
  }
  return ms;
}

const PORT_MAX = 65_535;

export function checkListen(what: string, text: string | undefined): void {
  if (text !== undefined && !(Number(/^.+:(\d+)$/.exec(text)?.[1]) <= PORT_MAX))
    throw new MisuseError(`${what} takes host:port, got '${text}'`);
}

/** Warnings already printed, because a command may parse the same flag several times. */
const WARNED = new Set<string>();

/**
 * Finds a ledger by its number, by its name in any case, or else by its currency. Warns if a name
 * such as EUR is also the currency of other ledgers.
 *
 * Digits are never taken as a name, because an older cluster may have a ledger whose name is
 * another ledger's number. Such clusters may also have two ledgers with one name.
 */
export function parseLedger(ledgers: readonly Ledger[], text: string): Ledger {
  const name = comparableName(text);
  const byNumber = ledgers.filter(({ number }) => `${number}` === text);
  const byName = isNumberText(text)
    ? []
    : ledgers.filter(({ currency }) => comparableName(currency) === name);
  const standard = byName.filter(({ number }) => number === isoNumber(text));
  const byCurrency = ledgers.filter((one) => currencyCodeOf(one) === text.toUpperCase());
  const found = [byNumber, standard, byName].find((of) => of.length > 0) ?? byCurrency;
  if (found.length === 0)
    throw new MisuseError(`there is no ledger ${text}; known are ${ledgersText(ledgers)}`);
  if (found.length > 1)
    throw new MisuseError(`'${text}' may be any of ${ledgersText(found)}: give the number`);
  const ledger = found[0]!;
  const others = byCurrency.filter((one) => one !== ledger);
  if (others.length > 0) {
    const warning = `warning: '${text}' means only ledger ${ledger.number}, and not ${ledgersText(others)} in the same currency; give the number of the ledger that you mean`;
    if (!WARNED.has(warning)) console.error(warning);
    WARNED.add(warning);
  }
  return ledger;
}

function ledgersText(ledgers: readonly Ledger[]): string {
  const named = ledgers.slice(0, LEDGERS_NAMED_MAX).map((one) => `${one.number} (${one.currency})`);
  const more = ledgers.length - named.length;
  return `${named.join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}

/** Parses a non-negative amount in the ledger's currency into minor units. Throws `MisuseError`. */
export function parseAmount(text: string, ledger: Ledger, what = 'amount'): bigint {
  const { currency: name, number, scale } = ledger;
  // The ledger's name may be written instead of its currency.
  const isNamed = text.trim().startsWith(`${name} `) || text.trim().endsWith(` ${name}`);
  const code = isNamed ? name : currencyOf(ledger);
  const minor = misuseOnError(what, () => parseMoney(text, { code, numeric: number, scale }));
  if (minor < 0n) throw new MisuseError(`${what}: ${text} must not be negative`);
  if (minor > U128_MAX) throw new MisuseError(`${what}: ${text} is over 2^128-1 minor units`);
  return minor;
}

export function parseShare(what: string, text: string): number {
  const share = Number(text);
  if (text.trim() !== '' && share >= 0 && share <= 1) return share;
  throw new MisuseError(`${what} takes a share from 0 to 1, got '${text}'`);
}

/** Collects the values of a command-line option that may be repeated. */
export function addValue(value: string, values: readonly string[] = []): readonly string[] {
  return [...values, value];
}
