import { availableOf, currencyOf } from '../../client/amount.ts';
import type { Balances, Ledger } from '../../client/index.ts';
import { jsonReplacer } from '../../client/json.ts';
import { AccountFlag } from '../../client/types.ts';
import { formatMoney } from './money.ts';

/** Serializes a value as one line of JSON, with ids in the form that the command line accepts. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, jsonReplacer);
}

/** Prints a command's result: `json` with `--json`, and otherwise `text`. */
export function printOut(flags: { readonly json?: boolean }, json: object, text: string): void {
  console.log(flags.json ? toJson(json) : text);
}

/** Formats an amount in its ledger's currency, or as bare minor units if the ledger is unknown. */
export function amountText(
  { ledgers }: { readonly ledgers: readonly Ledger[] },
  ledger: number,
  minor: bigint,
): string {
  const known = ledgers.find(({ number }) => number === ledger);
  if (known === undefined) return `${minor}`;
  return formatMoney(minor, { code: currencyOf(known), numeric: ledger, scale: known.scale });
}

/** A customer's own balance and overdraft limit, as `ownBalanceOf` returns them. */
type OwnBalance = Readonly<Record<'balance' | 'limit', bigint>>;

/** Formats the customer's own balance, followed in brackets by any overdraft limit and `remarks`. */
export function balanceText(
  { balance, limit }: OwnBalance,
  amount: (minor: bigint) => string,
  remarks: readonly string[] = [],
): string {
  const all = [...(limit > 0n ? [`overdraft limit ${amount(limit)}`] : []), ...remarks];
  return `${amount(balance)}${all.length === 0 ? '' : ` (${all.join(', ')})`}`;
}

/** Returns the lines of text that show an account's balances. */
export function balanceLines(
  of: Parameters<typeof availableOf>[0],
  amount: (minor: bigint) => string,
  own: OwnBalance,
): string[] {
  const isLent = own.balance !== of.creditsPosted - of.debitsPosted;
  const stop =
    ((of.flags ?? 0) & AccountFlag.debitsBlocked && 'debits are blocked') ||
    ((of.flags ?? 0) & AccountFlag.closed && 'the account is closed');
  const limitRemark =
    own.limit > 0n ? 'which is among the credits' : 'the credits include a limit that has ended';
  return [
    `  debits   posted ${amount(of.debitsPosted)}, pending ${amount(of.debitsPending)}`,
    `  credits  posted ${amount(of.creditsPosted)}, pending ${amount(of.creditsPending)}`,
    `  balance  ${balanceText(own, amount, [isLent ? limitRemark : 'credits - debits'])}`,
    ...(stop || isLent || of.debitsPending > 0n
      ? [`  available ${amount(availableOf(of))} (${stop || 'less holds and blocked amounts'})`]
      : []),
  ];
}

/** Describes an account's pending debits and credits, omitting those that are 0. */
export function pendingTexts(
  { debitsPending, creditsPending }: Balances,
  amount: (minor: bigint) => string,
): string[] {
  return [
    ...(debitsPending > 0n ? [`${amount(debitsPending)} of debits pending`] : []),
    ...(creditsPending > 0n ? [`${amount(creditsPending)} of credits pending`] : []),
  ];
}

const WIDE =
  /(?![\uff61-\uffdc])[\p{sc=Han}\p{sc=Hangul}\p{Emoji_Presentation}\u3000-\u33ff\ufe30-\ufe4f\uff01-\uff60\uffe0-\uffe6]/gu;
const NO_WIDTH = /[\p{Mn}\p{Me}\p{Cf}]/gu;

/** Returns the width of `text` in terminal columns. East Asian characters take 2. */
export function widthOf(text: string): number {
  return text
    .replace(NO_WIDTH, '')
    .replace(WIDE, '  ')
    .replace(/[\u{10000}-\u{10ffff}]/gu, ' ').length;
}

/**
 * Formats rows as a text table. Columns are left-aligned, except those whose index is in `right`.
 */
export function table(rows: readonly (readonly string[])[], right: readonly number[] = []): string {
  const widths: number[] = [];
  for (const row of rows) {
    row.forEach((cell, i) => {
      widths[i] = Math.max(widths[i] ?? 0, widthOf(cell));
    });
  }
  return rows
    .map((row) =>
      row
        .map((cell, i) => {
          const space = ' '.repeat(widths[i]! - widthOf(cell));
          return right.includes(i) ? space + cell : cell + space;
        })
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

/** Formats a duration briefly, in seconds, minutes or hours, for a table column. */
export function ageText(ageMs: number): string {
  const seconds = ageMs / 1_000;
  if (seconds < 120) return `${seconds.toFixed(1)} s`;
  return seconds < 7_200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3_600)} h`;
}
