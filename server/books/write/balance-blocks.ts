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
  newestBlock,
  oldestFirst,
  readSpan,
  type Span,
} from '../file/account-blocks.ts';
import type { Table } from '../file/checksums/table.ts';
import { tableOf } from '../file/checksums/tables.ts';

/**
 * The oldest blocks go once the table has this many entries an account. If all accounts are equally
 * busy, a fifth of their entries is still the newest of its account, and is appended again. A
 * higher limit would save a few writes, and make each start and each query of the view read more.
 */
const ENTRIES_AN_ACCOUNT = 2;
/**
 * A commit drops at most this many entries for each that it brings, so a stretch of accounts that
 * have not changed for long is moved over many commits. At least every second entry of a full table
 * is outdated, so the table still shrinks to its limit.
 */
const DROPPED_AN_ENTRY = 3;
/** After a start each commit counts this many of the stored entries, and more if it is large. */
const COUNTED_A_COMMIT = 500_000;

/** All books of a thread share these, for a commit is written without a pause. */
const packer = new AccountPacker();
/** These BALANCE rows come from blocks that are dropped, and are appended again. */
const kept = new WordBuffer();

/**
 * Appends balances to the table account_block (file/account-blocks.ts), and drops its oldest
 * blocks. After an error the caller must roll back, and must not use this object again.
 */
export class BalanceBlocks {
  readonly #database: Database;
  readonly #blocks: Table;
  /**
   * Tells for each handle how many entries it has before the place `#counted`. The oldest entry of
   * the table is outdated unless it is the only one of its account.
   */
  #counts = new Uint32Array(0);
  #counted: number;
  readonly #countedACommit: number;

  constructor(database: Database, countedACommit: number = COUNTED_A_COMMIT) {
    this.#countedACommit = countedACommit;
    this.#database = database;
    this.#blocks = tableOf(database, BLOCKS_TABLE);
    this.#counted = readSpan(database).first;
  }

  /** `balances` are BALANCE rows, and the books have `accounts` accounts. */
  put(balances: Uint32Array, accounts: number): void {
    const added = balances.length / BALANCE_ROW_WORDS;
    if (added === 0) return;
    const span = readSpan(this.#database);
    const isCounted = this.#countStored(span, accounts, this.#countedACommit + 4 * added);
    let { first } = span;
    kept.truncate(0);
    if (isCounted) {
      this.#count(balances, BALANCE_ROW_WORDS);
      const surplus = span.next - first + added - ENTRIES_AN_ACCOUNT * accounts;
      // Blocks are dropped first, so that new ones take their pages and no page is written twice.
      if (surplus > 0) first = this.#dropOldest(span, surplus, DROPPED_AN_ENTRY * added);
    }
    const next = this.#appendAll(this.#takeBackShort(span.next), balances);
    if (isCounted) this.#counted = next;
    invariant(next - first >= added, 'new balances are dropped at once');
  }

  /** Counts about `limit` more of the stored entries. Tells whether all are counted now. */
  #countStored({ next }: Span, accounts: number, limit: number): boolean {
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

  /** Each row begins with its handle. */
  #count(rows: Uint32Array, stride: number): void {
    const counts = this.#counts;
    for (let at = 0; at < rows.length; at += stride) counts[rows[at]!]! += 1;
  }

  /** Drops blocks until `surplus` entries are gone or `limit` were read. Gives the first place. */
  #dropOldest(span: Span, surplus: number, limit: number): number {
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
   * Small commits would fill the table with small blocks, which are slow to read. So a short newest
   * block is written anew with the next entries. Gives the place where they begin.
   */
  #takeBackShort(next: number): number {
    const newest = newestBlock(this.#database);
    if (newest === null || newest.entries.length * 2 > BLOCK_WORDS_MAX) return next;
    for (let at = 0; at < newest.entries.length; at += newest.stride) this.#keep(newest, at);
    this.#blocks.delete([newest.place]);
    return newest.place;
  }

  /** Appends the kept rows and then the balances, without a short block between them. */
  #appendAll(place: number, balances: Uint32Array): number {
    const keptEnd = kept.length;
    const filling = balances.subarray(0, BLOCK_ENTRIES_MAX * BALANCE_ROW_WORDS);
    kept.addRow(filling.length);
    kept.words.set(filling, keptEnd);
    const middle = this.#append(place, kept.words.subarray(0, kept.length), 0, keptEnd);
    const filled = (middle - place) * BALANCE_ROW_WORDS - keptEnd;
    return this.#append(middle, balances, filled, balances.length);
  }

  /** Appends blocks until the rows from word `at` up to `end` are in. Gives the next place. */
  #append(place: number, rows: Uint32Array, at: number, end: number): number {
    for (; at < end; at += packer.count * BALANCE_ROW_WORDS, place += packer.count) {
      this.#blocks.insert(place, packer.pack(place, rows, at));
    }
    return place;
  }
}
