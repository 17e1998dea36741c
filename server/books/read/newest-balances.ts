import { applyBalances, BALANCE_ROW_WORDS } from '../../../ledger/balance-row.ts';
import { ACCOUNT_ROW_WORDS, AccountRowWord } from '../../../ledger/layout.ts';
import { copyWords } from '../../../ledger/words.ts';
import { type AccountBlock, entryWords, unpackEntry } from '../file/account-block.ts';
import { BLOCKS_TABLE, newestFirst, readSpan } from '../file/account-blocks.ts';
import type { CheckedFile } from '../file/checked-file.ts';

const CHUNK_SHIFT = 12;
/** Number of accounts that are read at a time, small enough to fit in the processor's cache. */
export const CHUNK_ACCOUNTS = 1 << CHUNK_SHIFT;
/**
 * Typical size in 32-bit words of one account's compressed balances (2 non-zero balances below
 * 2^32, and a header). Buffers grow by this size per account.
 */
const USUAL_WORDS = 7;

/**
 * Applies the newest balances from the log of balances (account_block) to chunks of account_row. It
 * reads the whole log first, and keeps each account's newest entry packed until its chunk comes. So
 * startup needs little more memory than the loaded accounts.
 */
export class NewestBalances {
  readonly #file: CheckedFile;
  /**
   * For each chunk of accounts, their newest balances in compressed form, each entry preceded by a
   * word with its field widths. Null if there are none, or once they are applied.
   */
  readonly #chunks: (Uint32Array | null)[];
  readonly #lengths: Uint32Array;

  /**
   * Reads the append-only log of account balances. `accounts` is the number of stored accounts,
   * read in a transaction that is still open.
   */
  constructor(file: CheckedFile, accounts: number) {
    const { database } = file;
    this.#file = file;
    this.#lengths = new Uint32Array(Math.ceil(accounts / CHUNK_ACCOUNTS));
    this.#chunks = Array.from(this.#lengths, () => null);
    const seen = new Int32Array(Math.ceil(accounts / 32));
    file.reading(BLOCKS_TABLE, () => {
      for (const block of newestFirst(database, readSpan(database))) {
        this.#keepNew(block, seen, accounts);
      }
    });
  }

  /**
   * Overwrites the balances in `rows`, one chunk of account rows, with the newest from the log of
   * balances. The rows must contain their accounts' indexes (handles). Pass each chunk once, in
   * order.
   */
  applyTo(rows: Uint32Array): void {
    const firstHandle = rows[AccountRowWord.handle]!;
    const chunk = firstHandle >>> CHUNK_SHIFT;
    const words = this.#chunks[chunk];
    if (words == null) return;
    this.#chunks[chunk] = null;
    const row = new Uint32Array(BALANCE_ROW_WORDS);
    for (let at = 0, end = this.#lengths[chunk]!; at < end; at += 1 + entryWords(words[at]!)) {
      unpackEntry(words[at]!, words, at + 1, row, 0);
      applyBalances(row, 0, rows, (words[at + 1]! - firstHandle) * ACCOUNT_ROW_WORDS);
    }
  }

  /**
   * Saves the newest balances that `block` has for each account not yet in the bitmap `seen`, and
   * marks the account there. Blocks must come newest first.
   */
  #keepNew(block: AccountBlock, seen: Int32Array, accounts: number): void {
    const { entries, stride, widths } = block;
    for (let at = entries.length - stride; at >= 0; at -= stride) {
      const handle = entries[at]!;
      if (handle >= accounts) {
        const text = `block ${block.position} names row ${handle + 1}, which account_row lacks`;
        throw this.#file.corrupt(BLOCKS_TABLE, text);
      }
      const bit = 1 << (handle & 31);
      if ((seen[handle >>> 5]! & bit) !== 0) continue;
      seen[handle >>> 5]! |= bit;
      const chunk = handle >>> CHUNK_SHIFT;
      const to = this.#lengths[chunk]!;
      const end = to + 1 + stride;
      let words = this.#chunks[chunk];
      if (words == null || end > words.length) words = this.#grow(chunk);
      words[to] = widths;
      copyWords(entries, at, words, to + 1, stride);
      this.#lengths[chunk] = end;
    }
  }

  #grow(chunk: number): Uint32Array {
    const words = this.#chunks[chunk];
    const grown = new Uint32Array((words?.length ?? 0) + CHUNK_ACCOUNTS * USUAL_WORDS);
    if (words != null) grown.set(words);
    this.#chunks[chunk] = grown;
    return grown;
  }
}
