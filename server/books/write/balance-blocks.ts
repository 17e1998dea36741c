import type { Database } from 'better-sqlite3';
import { BALANCE_ROW_WORDS } from '../../../ledger/balance-row.ts';
import { invariant } from '../../../ledger/invariant.ts';
import { WordBuffer } from '../../../ledger/words.ts';
import {
  type AccountBlock,
  AccountPacker,
  BLOCK_ENTRIES_MAX,
  BLOCK_WORDS_MAX,
  unpackEntry,
} from '../file/account-block.ts';
import {
  BLOCKS_TABLE,
  type EntrySpan,
  newestBlock,
  oldestFirst,
  readSpan,
} from '../file/account-blocks.ts';
import type { CheckedTable } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';

/**
 * Size limit of the append-only log of account balances, in entries per account. Above it, the
 * oldest blocks are dropped. If all accounts are equally busy, a fifth of the dropped entries are
 * still current, and are appended again. A higher limit would save a few writes, but slow down
 * startup and SQL queries of accounts.
 */
const ENTRIES_PER_ACCOUNT = 2;
/**
 * Limit on the old entries that a commit drops from the log of balances per entry that it adds. It
 * spreads the moving of long-idle accounts over many commits. At least half of a full log is
 * outdated, so the log still shrinks to its limit.
 */
const DROPS_PER_ENTRY = 3;
/**
 * Garbage collection of the log of balances needs each account's number of entries, which is
 * recounted after startup. Each commit scans at least this number of entries until that is done.
 */
const SCAN_PER_COMMIT = 500_000;

/**
 * Packer that all units of a thread share, which is safe because a commit is written synchronously.
 */
const packer = new AccountPacker();
/**
 * Scratch buffer for the still current balances that garbage collection takes from dropped blocks
 * of the log, to append them again.
 */
const kept = new WordBuffer();

/**
 * Writes the log of balances (the table account_block): appends changed balances, and
 * garbage-collects the oldest blocks. After an error the caller must roll back, and must not use
 * this object again.
 */
export class BalanceBlocks {
  readonly #database: Database;
  readonly #blocks: CheckedTable;
  /**
   * For each account by index, its number of entries in the log of balances, as far as the log has
   * been counted. Garbage collection may drop the log's oldest entry unless it is its account's
   * only one.
   */
  #counts = new Uint32Array(0);
  #counted: number;
  readonly #scanPerCommit: number;

  constructor(database: Database, scanPerCommit: number = SCAN_PER_COMMIT) {
    this.#scanPerCommit = scanPerCommit;
    this.#database = database;
    this.#blocks = tableOf(database, BLOCKS_TABLE);
    this.#counted = readSpan(database).first;
  }

  /**
   * Appends changed account balances to the log of balances, and drops its oldest blocks if it is
   * too long. `accounts` is the number of stored accounts.
   */
  put(balances: Uint32Array, accounts: number): void {
    const added = balances.length / BALANCE_ROW_WORDS;
    if (added === 0) return;
    const span = readSpan(this.#database);
    const isCounted = this.#countStored(span, accounts, this.#scanPerCommit + 4 * added);
    let { first } = span;
    kept.truncate(0);
    if (isCounted) {
      this.#count(balances, BALANCE_ROW_WORDS);
      const surplus = span.next - first + added - ENTRIES_PER_ACCOUNT * accounts;
      // Drop first, so that the new blocks reuse the freed pages and no page is written twice.
      if (surplus > 0) first = this.#dropOldest(span, surplus, DROPS_PER_ENTRY * added);
    }
    const next = this.#appendAll(this.#takeBackShort(span.next), balances);
    if (isCounted) this.#counted = next;
    invariant(next - first >= added, 'newly written balances were dropped');
  }

  /**
   * Continues counting each account's entries in the log of balances, for about `limit` more
   * entries. Returns true once all are counted, so that garbage collection can start.
   */
  #countStored({ next }: EntrySpan, accounts: number, limit: number): boolean {
    if (accounts > this.#counts.length) {
      const grown = new Uint32Array(accounts + (accounts >>> 3));
      grown.set(this.#counts);
      this.#counts = grown;
    }
    if (this.#counted === next) return true;
    const first = this.#counted;
    for (const { entries, stride, count } of oldestFirst(this.#database, { first, next })) {
      this.#count(entries, stride);
      this.#counted += count;
      if (this.#counted - first >= limit) break;
    }
    return this.#counted === next;
  }

  /**
   * Counts the entries in `rows` towards their accounts' numbers of entries in the log of balances.
   * Each is `stride` words long, and begins with the account's index.
   */
  #count(rows: Uint32Array, stride: number): void {
    const counts = this.#counts;
    for (let at = 0; at < rows.length; at += stride) counts[rows[at]!]! += 1;
  }

  /**
   * Garbage-collects the oldest blocks of the log of balances, until `surplus` outdated entries are
   * gone or `limit` entries were read. Entries that are still current are buffered to be appended
   * again. Returns the log's new first position.
   */
  #dropOldest(span: EntrySpan, surplus: number, limit: number): number {
    let first = span.first;
    for (const block of oldestFirst(this.#database, span)) {
      this.#keepNewest(block);
      first += block.count;
      const read = first - span.first;
      if (read - kept.length / BALANCE_ROW_WORDS >= surplus || read >= limit) break;
    }
    this.#blocks.delete([span.first], [first - 1]);
    return first;
  }

  #keepNewest(block: AccountBlock): void {
    const { entries, stride } = block;
    const counts = this.#counts;
    for (let at = 0; at < entries.length; at += stride) {
      if (counts[entries[at]!]! > 1) counts[entries[at]!]! -= 1;
      else this.#keep(block, at);
    }
  }

  #keep({ widths, entries }: AccountBlock, at: number): void {
    const to = kept.addRow(BALANCE_ROW_WORDS);
    unpackEntry(widths, entries, at, kept.words, to);
  }

  /**
   * If the log's newest block is at most half full, deletes it and buffers its entries, to be
   * rewritten with the new ones. Small commits would otherwise leave many small blocks, which are
   * slow to read. Returns the position at which to append.
   */
  #takeBackShort(next: number): number {
    const newest = newestBlock(this.#database);
    if (newest === null || newest.entries.length * 2 > BLOCK_WORDS_MAX) return next;
    for (let at = 0; at < newest.entries.length; at += newest.stride) this.#keep(newest, at);
    this.#blocks.delete([newest.position]);
    return newest.position;
  }

  /**
   * Appends to the log of balances, at the given position, first the buffered entries of deleted
   * blocks and then `balances`, without a partly filled block between them. Returns the next
   * position.
   */
  #appendAll(position: number, balances: Uint32Array): number {
    const keptEnd = kept.length;
    const filling = balances.subarray(0, BLOCK_ENTRIES_MAX * BALANCE_ROW_WORDS);
    kept.addRow(filling.length);
    kept.words.set(filling, keptEnd);
    const middle = this.#append(position, kept.words.subarray(0, kept.length), 0, keptEnd);
    const filled = (middle - position) * BALANCE_ROW_WORDS - keptEnd;
    return this.#append(middle, balances, filled, balances.length);
  }

  /**
   * Appends blocks to the log of balances, at the given position, until they cover the words `at`
   * to `end` of `rows`. The last block may take rows beyond `end`. Returns the next position.
   */
  #append(position: number, rows: Uint32Array, at: number, end: number): number {
    for (; at < end; at += packer.count * BALANCE_ROW_WORDS, position += packer.count) {
      this.#blocks.insert(position, packer.pack(position, rows, at));
    }
    return position;
  }
}
