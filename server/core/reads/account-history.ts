import {
  AccountWord,
  BALANCES_WORDS,
  HISTORY_EVERY,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferRowWord,
} from '../../../ledger/layout.ts';
import { resolvesPending } from '../books/row.ts';
import { u64At } from '../words.ts';
import { type ArchiveGap, createdAt, gapOf } from './archived.ts';
import { applyEffect, undoEffect } from './effects.ts';
import type { UnitPage } from './page.ts';
import { PendingRows } from './pending-rows.ts';
import { rowTimestampOf, sideOfAccount, withPendingState } from './row.ts';
import { type ReadSource, TIMESTAMP_MAX } from './source.ts';

/**
 * Minimum number of an account's transfers to read ahead from memory when listing oldest first,
 * because reaching them means walking through all newer ones.
 */
const MEMORY_ROWS = 2_048;

/**
 * Reads one account's stored transfers (rows) and past balances at the applied log index, from both
 * SQLite (older rows) and memory (newer rows). An instance serves a single request. A busy account
 * may have 200,000 rows in memory, so only those that are needed are copied.
 */
export class AccountHistory {
  readonly #source: ReadSource;
  readonly #accountId: Uint32Array;
  readonly #handle: number;
  readonly #pendings: PendingRows;
  /**
   * Booking time of the unit's oldest transfer that is not yet written to SQLite. Transfers from
   * then on are read only from memory, because SQLite may briefly hold them too.
   */
  readonly #memoryFrom: bigint;
  #newestInBooks: bigint | null = null;
  /**
   * Approximate number of transfers read from SQLite, by which callers bound their work. Each query
   * counts as at least HISTORY_EVERY, because it may scan that many without returning them.
   */
  rowsRead = 0;
  /**
   * Read-ahead buffer: rows up to the timestamp `to` that were read from memory but not returned
   * yet, oldest first.
   */
  #ahead: { rows: Uint32Array[]; to: bigint } | null = null;

  /** The account must exist, and `handle` is its index in the state machine. */
  constructor(source: ReadSource, accountId: Uint32Array, handle: number) {
    this.#source = source;
    this.#accountId = accountId;
    this.#handle = handle;
    this.#pendings = new PendingRows(source);
    const [oldest] = source.machine.dirtyRows(0n, TIMESTAMP_MAX, false, 1);
    this.#memoryFrom = oldest === undefined ? TIMESTAMP_MAX + 1n : rowTimestampOf(oldest);
  }

  /** Returns the account's record, with its balances. */
  record(): Uint32Array {
    return this.#currentRecord();
  }

  /**
   * Returns the rows of the blocks (freezes) in force on the account, in any order, without reading
   * its history.
   */
  blocks(): Uint32Array[] {
    return this.#source.machine.blocksOf(this.#handle);
  }

  /**
   * A hook that lets a snapshot read shorten a statement page before it is returned. The page was
   * read from the booking time `_from` on. By default it is unchanged.
   */
  endPage(page: UnitPage, _from: bigint, _reversed: boolean): UnitPage {
    return page;
  }

  /**
   * Returns up to `limit` of the account's history records (transfers, and internal ones such as
   * reservations and expiries), booked from `from` to `to` inclusive.
   */
  rows(from: bigint, to: bigint, reversed: boolean, limit: number): Uint32Array[] {
    if (reversed) {
      const rows = this.#newestInMemory(from, to, limit);
      return rows.concat(this.#fromBooks(from, to, true, limit - rows.length));
    }
    const rows = this.#fromBooks(from, to, false, limit);
    return rows.concat(this.#oldestInMemory(from, to, limit - rows.length));
  }

  /**
   * Returns the archived time range if some of the account's transfers with `code` (null for any)
   * between `from` and `to` may have been archived, else null. Archiving can exempt certain
   * accounts and codes, but that doesn't help `withBalances`, which needs every transfer.
   */
  gap(from: bigint, to: bigint, code: number | null, withBalances: boolean): ArchiveGap | null {
    const { machine } = this.#source;
    const { horizon } = machine;
    const gap = withBalances ? horizon : gapOf(horizon, this.#accountId, code);
    if (gap === null || from > gap.row) return null;
    const created = createdAt(machine, this.#handle);
    const latest = machine.accountLatestTransfer(this.#handle);
    return created > gap.row || created > to || latest < from || latest === 0n ? null : gap;
  }

  /**
   * Whether the account's balances at this time can be computed. False if the transfers needed are
   * archived.
   */
  hasBalancesAt(timestamp: bigint): boolean {
    return this.gap(timestamp + 1n, timestamp, null, true) === null;
  }

  /**
   * Returns the account's balances after all transfers booked up to this time. Those needed must
   * not be archived (`hasBalancesAt`).
   */
  balancesAt(timestamp: bigint): Uint32Array {
    const { machine } = this.#source;
    const horizonRow = machine.horizon?.row ?? 0n;
    if (timestamp < horizonRow) {
      const isAfterAll = timestamp >= machine.accountLatestTransfer(this.#handle);
      return isAfterAll ? this.#undoneTo(timestamp) : new Uint32Array(BALANCES_WORDS);
    }
    if (timestamp >= this.#memoryFrom || timestamp >= machine.lastRowTimestamp) {
      return this.#undoneTo(timestamp);
    }
    return this.#rolledTo(timestamp, horizonRow);
  }

  #rolledTo(timestamp: bigint, horizonRow: bigint): Uint32Array {
    const { books } = this.#source;
    const start = books.balancesAt(this.#handle, timestamp);
    const balances = start === null ? new Uint32Array(BALANCES_WORDS) : start.balances.slice();
    const from = start === null ? 0n : start.rowTimestamp + 1n;
    const rows = this.#fromBooks(from, timestamp, false, HISTORY_EVERY);
    // Another thread may have archived rows meanwhile, and the rows read would then have gaps.
    const isBehind = horizonRow > 0n && from <= horizonRow;
    if (
      isBehind &&
      books.balancesAt(this.#handle, timestamp)?.rowTimestamp !== start?.rowTimestamp
    ) {
      return this.#rolledTo(timestamp, horizonRow);
    }
    if (rows.length === HISTORY_EVERY) {
      throw new Error(
        `the sparse history of account ${this.#accountId.join()} has a gap after ${from}`,
      );
    }
    this.roll(balances, rows);
    return balances;
  }

  /**
   * Prefetches in one read the pending transfers that these transfers post or void, which are
   * needed to apply them to balances or undo them.
   */
  prefetch(rows: readonly Uint32Array[]): void {
    this.#pendings.add(rows);
  }

  /** Applies these transfers of the account, oldest first, to `balances` in place. */
  roll(balances: Uint32Array, rows: readonly Uint32Array[]): void {
    this.#pendings.add(rows);
    for (const row of rows) {
      applyEffect(balances, row, 0, sideOfAccount(row, this.#accountId), this.#pendings.of(row));
    }
  }

  /** Undoes these transfers of the account, newest first, on `balances` in place. */
  rollBack(balances: Uint32Array, rows: readonly Uint32Array[]): void {
    this.#pendings.add(rows);
    for (const row of rows) {
      undoEffect(balances, row, 0, sideOfAccount(row, this.#accountId), this.#pendings.of(row));
    }
  }

  #currentRecord(): Uint32Array {
    const record = new Uint32Array(RECORD_WORDS);
    this.#source.machine.readAccount(this.#handle, record, 0);
    return record;
  }

  /**
   * Returns the current balances with all rows after this time undone. Those rows must all be in
   * memory.
   */
  #undoneTo(timestamp: bigint): Uint32Array {
    const { machine } = this.#source;
    const from = AccountWord.debitsPending;
    const balances = this.#currentRecord().slice(from, from + BALANCES_WORDS);
    machine.visitDirty(this.#accountId, (words, at, isDebit) => {
      if (u64At(words, at + TransferRowWord.rowTimestamp) <= timestamp) return false;
      const resolved = resolvesPending(words, at) ? this.resolvedBy(words, at) : null;
      undoEffect(balances, words, at, isDebit ? 'debit' : 'credit', resolved);
      return true;
    });
    return balances;
  }

  /** Returns the pending transfer that the row at `at` posts or voids, or null for other rows. */
  protected resolvedBy(words: Uint32Array, at: number): Uint32Array | null {
    const row = words.slice(at, at + TRANSFER_ROW_WORDS);
    this.#pendings.add([row]);
    return this.#pendings.of(row);
  }

  #newestInMemory(from: bigint, to: bigint, limit: number): Uint32Array[] {
    if (to < this.#memoryFrom || limit <= 0) return [];
    const bounds = { from, to, reversed: true, limit };
    return this.#source.machine.dirtyAccountTransfers(this.#accountId, bounds);
  }

  #oldestInMemory(from: bigint, to: bigint, limit: number): Uint32Array[] {
    if (to < this.#memoryFrom || limit <= 0) return [];
    const ahead = this.#ahead?.to === to ? this.#ahead.rows : [];
    let rows = ahead.filter((row) => rowTimestampOf(row) >= from);
    if (rows.length < limit) {
      const bounds = { from, to, reversed: false, limit: Math.max(limit, MEMORY_ROWS) };
      rows = this.#source.machine.dirtyAccountTransfers(this.#accountId, bounds);
    }
    this.#ahead = { rows: rows.slice(limit), to };
    return rows.slice(0, limit);
  }

  #fromBooks(from: bigint, to: bigint, reversed: boolean, limit: number): Uint32Array[] {
    const last = to < this.#memoryFrom ? to : this.#memoryFrom - 1n;
    if (last < from || limit <= 0) return [];
    const { machine, books } = this.#source;
    this.#newestInBooks ??= machine.newestStoredRow(this.#accountId);
    if (this.#newestInBooks === 0n || this.#newestInBooks < from) return [];
    const rows = books.accountTransfers({
      newestRowTimestamp: this.#newestInBooks,
      accountId: this.#accountId,
      fromTimestamp: from,
      toTimestamp: last,
      reversed,
      limit,
    });
    this.rowsRead += Math.max(rows.length, HISTORY_EVERY);
    return withPendingState(machine, rows);
  }
}
