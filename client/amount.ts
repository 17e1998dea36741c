import { inspect } from 'node:util';
import { currencyOf as wordOf } from '../proto/currency.ts';
import { ClientError } from './error.ts';
import { AccountFlag, type Balances, type Ledger } from './types.ts';

const SCALE_MAX = 18;

/**
 * Parses a decimal amount into the ledger's minor units: '12.50' is 1250n at scale 2. A ledger's
 * `scale` is its number of decimal places, 0 to 18.
 *
 * Nothing is rounded. Throws `invalid_argument` for more decimals than the ledger has, and for
 * anything except digits, a point and a leading minus.
 */
export function parseAmount(text: string, scale: number): bigint {
  checkScale(scale);
  const parts = typeof text === 'string' ? /^(-?\d+)(?:\.(\d+))?$/.exec(text) : null;
  if (parts === null) {
    const wanted = "must be a text such as '12.50'";
    throw new ClientError('invalid_argument', `amount: ${inspect(text)}, ${wanted}`);
  }
  const [, whole = '', decimals = ''] = parts;
  if (decimals.length > scale) {
    const limit = scale === 0 ? 'no decimals' : `at most ${scale} decimals`;
    throw new ClientError('invalid_argument', `amount: '${text}', must have ${limit}`);
  }
  return BigInt(whole + decimals.padEnd(scale, '0'));
}

/**
 * Formats an amount or a balance with all decimals of its ledger: -1250n at scale 2 is '-12.50'.
 */
export function formatAmount(amount: bigint, scale: number): string {
  checkScale(scale);
  if (typeof amount !== 'bigint') {
    throw new ClientError('invalid_argument', `amount: ${String(amount)}, must be a bigint`);
  }
  if (scale === 0) return `${amount}`;
  const digits = (amount < 0n ? -amount : amount).toString().padStart(scale + 1, '0');
  const point = digits.length - scale;
  return `${amount < 0n ? '-' : ''}${digits.slice(0, point)}.${digits.slice(point)}`;
}

function checkScale(scale: number): void {
  if (Number.isInteger(scale) && scale >= 0 && scale <= SCALE_MAX) return;
  throw new ClientError('invalid_argument', `scale: ${scale}, must be 0 .. ${SCALE_MAX}`);
}

/**
 * Returns the currency label to print after a ledger's amounts: its `currencyCode`, else the
 * currency that its name implies (CNY for minibank-CNY), else its name.
 */
export function currencyOf(ledger: Ledger): string {
  return wordOf(ledger);
}

/**
 * Returns the available balance: what an ordinary debit can take from an account that must not be
 * overdrawn. Holds and blocked amounts are subtracted. It is 0 if the `flags` say that the account
 * is closed or blocked for debits, and never negative.
 */
export function availableOf(account: Balances & { readonly flags?: number }): bigint {
  const { creditsPosted, debitsPosted, debitsPending, flags = 0 } = account;
  if (flags & (AccountFlag.closed | AccountFlag.debitsBlocked)) return 0n;
  const rest = creditsPosted - debitsPosted - debitsPending;
  return rest > 0n ? rest : 0n;
}
