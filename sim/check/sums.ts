import { u128At } from '../../ledger/books/settle-cut.ts';
import { highHalf } from '../../ledger/fields.ts';
import { ACCOUNT_ROW_WORDS, AccountWord } from '../../ledger/layout.ts';
import type { Books } from '../../server/core/books/books.ts';

/** Totals of the four balances over a set of accounts, in minor units. */
export interface CheckedSums {
  debitsPending: bigint;
  debitsPosted: bigint;
  creditsPending: bigint;
  creditsPosted: bigint;
}

export const NO_SUMS: CheckedSums = {
  debitsPending: 0n,
  debitsPosted: 0n,
  creditsPending: 0n,
  creditsPosted: 0n,
};

export interface UnitSums {
  readonly accounts: number;
  /** Totals of each ledger, including its clearing accounts, in ascending order of ledger. */
  readonly byLedger: readonly (readonly [ledger: number, sums: CheckedSums])[];
  /**
   * Totals of only the clearing accounts, which represent other units in cross-unit transfers,
   * keyed by `ledger:other unit`. Most keys have a single account.
   */
  readonly clearing: ReadonlyMap<string, CheckedSums>;
}

export function sumsOf(books: Pick<Books, 'load'>): UnitSums {
  const byLedger = new Map<number, CheckedSums>();
  const clearing = new Map<string, CheckedSums>();
  let accounts = 0;
  for (const chunk of books.load().accounts) {
    for (let at = 0; at < chunk.length; at += ACCOUNT_ROW_WORDS) {
      accounts += 1;
      add(byLedger, chunk[at + AccountWord.ledger]!, chunk, at);
      const other = clearingFor(chunk, at);
      if (other !== null) add(clearing, other, chunk, at);
    }
  }
  return { accounts, byLedger: [...byLedger].sort(([a], [b]) => a - b), clearing };
}

/**
 * Returns `ledger:other unit` for a clearing account, or null for a client's account. A clearing
 * account's id is 2^128 - 2^64 + (ledger << 32 | other << 16 | number).
 */
function clearingFor(row: Uint32Array, at: number): string | null {
  if (row[at + 3] !== 0xffff_ffff || row[at + 2] !== 0xffff_ffff) return null;
  return `${row[at + 1]}:${highHalf(row[at]!)}`;
}

function add<Key>(all: Map<Key, CheckedSums>, key: Key, row: Uint32Array, at: number): void {
  let sums = all.get(key);
  if (sums === undefined) {
    sums = { ...NO_SUMS };
    all.set(key, sums);
  }
  sums.debitsPending += u128At(row, at + AccountWord.debitsPending);
  sums.debitsPosted += u128At(row, at + AccountWord.debitsPosted);
  sums.creditsPending += u128At(row, at + AccountWord.creditsPending);
  sums.creditsPosted += u128At(row, at + AccountWord.creditsPosted);
}
