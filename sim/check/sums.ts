import { u128At } from '../../ledger/books/settle-cut.ts';
import { ACCOUNT_ROW_WORDS, AccountWord } from '../../ledger/layout.ts';
import type { Books } from '../../server/core/books/books.ts';

/** Totals of the four balances over a set of accounts, in minor units. */
export interface Sums {
  debitsPending: bigint;
  debitsPosted: bigint;
  creditsPending: bigint;
  creditsPosted: bigint;
}

export const NO_SUMS: Sums = {
  debitsPending: 0n,
  debitsPosted: 0n,
  creditsPending: 0n,
  creditsPosted: 0n,
};

export interface UnitSums {
  readonly accounts: number;
  /** Totals of each ledger, including its clearing accounts, in ascending order of ledger. */
  readonly byLedger: readonly (readonly [ledger: number, sums: Sums])[];
  /**
   * Totals of the clearing accounts only, keyed by `ledger:other unit`. Most keys have a single
   * account.
   */
  readonly clearing: ReadonlyMap<string, Sums>;
}

export function sumsOf(books: Pick<Books, 'load'>): UnitSums {
  const byLedger = new Map<number, Sums>();
  const clearing = new Map<string, Sums>();
  let accounts = 0;
  for (const piece of books.load().accounts) {
    for (let at = 0; at < piece.length; at += ACCOUNT_ROW_WORDS) {
      accounts += 1;
      add(byLedger, piece[at + AccountWord.ledger]!, piece, at);
      const other = clearingFor(piece, at);
      if (other !== null) add(clearing, other, piece, at);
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
  return `${row[at + 1]}:${row[at]! >>> 16}`;
}

function add<Key>(all: Map<Key, Sums>, key: Key, row: Uint32Array, at: number): void {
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
