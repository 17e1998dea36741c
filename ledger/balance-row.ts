import { addFlags, clearFlags, hasAny, highHalf } from './fields.ts';
import { AccountFlag, AccountRowWord, AccountWord, BALANCES_WORDS } from './layout.ts';
import { copy } from './u128.ts';

/**
 * Size in words of a packed account update. It holds only the fields that transfers change, so that
 * the whole account need not be stored again.
 */
export const BALANCE_ROW_WORDS = 4 + BALANCES_WORDS;
export const BalanceRowWord = {
  handle: 0,
  transferCount: 1,
  /**
   * Booking time (u64, ns) of the account's latest transfer. Timestamps are below 2^63, so the top
   * bit stores the account's flag `closed`.
   */
  latestTransfer: 2,
  balances: 4,
} as const;

const CLOSED_BIT = 1 << 31;

/**
 * Packs an account's flag `closed` into the unused top bit of `latestHi`, the high word of the time
 * of its latest transfer.
 */
export function withClosedBit(latestHi: number, codeAndFlags: number): number {
  return hasAny(highHalf(codeAndFlags), AccountFlag.closed) ? latestHi | CLOSED_BIT : latestHi;
}

/**
 * Applies the packed account update at `at` of `balances` (balances, transfer count, latest
 * transfer and flag `closed`) to the full account row at `to` of `accounts`.
 */
export function applyBalances(
  balances: Uint32Array,
  at: number,
  accounts: Uint32Array,
  to: number,
): void {
  const latestHi = balances[at + BalanceRowWord.latestTransfer + 1]!;
  if (hasAny(latestHi, CLOSED_BIT)) addFlags(accounts, to, AccountFlag.closed);
  else clearFlags(accounts, to, AccountFlag.closed);
  accounts[to + AccountRowWord.latestTransfer] = balances[at + BalanceRowWord.latestTransfer]!;
  accounts[to + AccountRowWord.latestTransfer + 1] = latestHi & ~CLOSED_BIT;
  accounts[to + AccountRowWord.transferCount] = balances[at + BalanceRowWord.transferCount]!;
  copyBalances(balances, at + BalanceRowWord.balances, accounts, to + AccountWord.debitsPending);
}

/** Copies an account's 4 balances (u128 each). Unrolled, because a loop takes twice as long. */
export function copyBalances(from: Uint32Array, at: number, out: Uint32Array, to: number): void {
  copy(from, at, out, to);
  copy(from, at + 4, out, to + 4);
  copy(from, at + 8, out, to + 8);
  copy(from, at + 12, out, to + 12);
}
